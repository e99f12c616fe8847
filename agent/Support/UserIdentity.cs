using System.Collections.Immutable;

namespace Cheops.Agent.Support;

/// <summary>An authenticated user, as a front proxy asserts it.</summary>
/// <param name="Name">The user's name.</param>
/// <param name="Groups">The groups the user is in.</param>
public sealed record UserIdentity(string Name, ImmutableArray<string> Groups)
{
    /// <summary>The user's uid, which no other user of that name ever has; empty for none.</summary>
    public string Uid { get; init; } = "";

    /// <summary>Further attributes from the authenticator, such as a token's scope, by which the service may allow less.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Extra { get; init; } = [];
}
