namespace Cheops.Tests.Unit;

/// <summary>
/// The terms of the product's messages that several classes of tests need, since no type or data tells those messages from others.
/// </summary>
internal static class Wording
{
    public const string InProgress = "still in progress there";
    public const string MayHaveIt = "may have the resource";
    public const string NoKeyYet = "has never announced";
    public const string NoLineFor = "has no line for";
    public const string NoOwnField = "no field";
    public const string NotAnAgent = "not an agent";
    public const string NotCarried = "cannot be carried";
    public const string NotLinkable = "cannot be linked";

    /// <summary>Asserts that a message names each part, in any order: a site, a path, a setting, the command that it advises.</summary>
    public static void AssertNames(string? message, params string[] parts) =>
        Assert.True(
            message is not null && parts.All(part => message.Contains(part, StringComparison.Ordinal)),
            $"expected [{string.Join("], [", parts)}] in: {message}");
}
