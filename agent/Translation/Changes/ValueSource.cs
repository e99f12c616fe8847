namespace Cheops.Agent.Translation.Changes;

/// <summary>Where the site-specific values in a body's lists come from. Those that a client has written are for all sites.</summary>
/// <param name="IsClients">Whether a client has sent the body. Otherwise an agent has read it from a replica.</param>
/// <param name="Shown">
/// The <see cref="ElementValue.Mark"/> of each value that the origin's replica had before, and that the client so has only repeated; null
/// where that is not known.
/// </param>
internal sealed record ValueSource(bool IsClients, IReadOnlySet<string>? Shown = null)
{
    public static ValueSource Client { get; } = new(IsClients: true);

    public static ValueSource Replica { get; } = new(IsClients: false);

    /// <summary>Whether the origin's replica is known to have had a value.</summary>
    public bool Had(ElementValue value) => Shown?.Contains(value.Mark) == true;

    /// <summary>Whether the client is known to have brought a value.</summary>
    public bool IsNew(ElementValue value) => Shown?.Contains(value.Mark) == false;

    /// <summary>Whether a site gets a value for an element that it does not have yet.</summary>
    public bool Sends(ElementValue value) => value.Role == ValueRole.Name || (IsClients && value.Role == ValueRole.Generated);
}
