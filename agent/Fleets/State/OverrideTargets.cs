using System.Text.Json.Nodes;

namespace Cheops.Agent.Fleets.State;

/// <summary>Finds what an edition has for overrides. It reads each resource once.</summary>
/// <param name="edition">The edition.</param>
/// <param name="documentOf">The document of an entry; null for one that is no JSON object.</param>
internal sealed class OverrideTargets(Edition edition, Func<Entry, JsonObject?> documentOf)
{
    private readonly Dictionary<string, Entry?> _entries = [];
    private readonly Dictionary<string, JsonObject?> _documents = [];

    public Edition Edition => edition;

    /// <summary>The newest resource that an override's address names; null for none.</summary>
    public Entry? EntryAt(string address) => _entries.TryGetValue(address, out var known)
        ? known
        : _entries[address] = edition.Entries.LastOrDefault(entry => OverrideKey.Names(address, entry));

    public JsonObject? DocumentAt(string address) => _documents.TryGetValue(address, out var known)
        ? known
        : _documents[address] = EntryAt(address) is { } entry ? documentOf(entry) : null;

    public TargetState StateOf(Override one) =>
        EntryAt(one.Key.Address) is null ? TargetState.NoResource : SiteValues.StateOf(one, DocumentAt(one.Key.Address));

    /// <summary>The overrides whose targets this edition drops or renames, or whose resource arrives without a place for them.</summary>
    /// <param name="stable">The stable edition. A person has accepted what that lacks.</param>
    public List<Override> DroppedSince(OverrideTargets stable)
    {
        var accepted = stable.Edition.Overrides.ToDictionary(static one => one.Key);
        return
        [
            .. from one in edition.Overrides
               let now = StateOf(one)
               let before = one.At == accepted.GetValueOrDefault(one.Key)?.At ? stable.StateOf(one) : one.Found
               where now < before || (now == TargetState.Lost && before == TargetState.NoResource)
               select one,
        ];
    }
}
