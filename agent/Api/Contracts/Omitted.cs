namespace Cheops.Agent.Api.Contracts;

/// <summary>Values for the members that a body has only when they say something. The writer leaves out what is null.</summary>
internal static class Omitted
{
    public static string? IfEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;

    public static string[]? IfEmpty(string[] texts) => texts.Length == 0 ? null : texts;

    public static Dictionary<string, T>? IfEmpty<T>(Dictionary<string, T> members) => members.Count == 0 ? null : members;
}
