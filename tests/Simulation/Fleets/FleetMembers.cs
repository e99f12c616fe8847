using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Fleets;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>The twin of the membership of invited sites. All sites know each change at once. It notes each head that is signed.</summary>
internal sealed class FleetMembers(World world, FleetHistory history)
{
    private readonly SortedDictionary<string, string> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<EditionName, EditionValues> _editions = new() { [default] = EditionValues.None };
    private long _version;

    public IEnumerable<string> Names => _keys.Keys;

    /// <summary>Notes each head instead; null in a world of tills.</summary>
    public Action<Head>? Signing { get; init; }

    /// <summary>Gives a site a new key. Its former one counts no more.</summary>
    public void Admit(string site) =>
        _keys[site] = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{site} {++_version}")));

    public IFleetTrust TrustOf(string site) => new Trust(this, site);

    /// <summary>An item's value or note in the draft of a site; null unless that is an author with the item.</summary>
    public string? DraftAt(string site, string item, string field) =>
        world.SiteNamed(site).Replication?.Fleets.Site.Find(Tills.FleetName) is { Author: { IsUnsettled: false } author } fleet
            ? author.Snapshot().Entries.Select(entry => FleetContent.Decode(fleet.Editions.Read(entry.Content))).OfType<FleetContent>()
                .Select(content => JsonNode.Parse(content.Create.Body.Span)!).Where(body => Stores.NameIn(body) == item)
                .Select(body => (string?)body["spec"]![field]).FirstOrDefault()
            : null;

    private void OnSigned(Head head) => history.Add(new Signed(
        head.Author, (head.Epoch.Count, head.Epoch.Tie), ValuesOf(head, head.Newest), ValuesOf(head, head.Stable),
        head.Halt == Halt.None ? head.Wave : 0));

    // An edition is first named by its author, which has stored it by then.
    private EditionValues ValuesOf(Head head, EditionName name)
    {
        if (_editions.TryGetValue(name, out var known)) return known;
        var store = world.SiteNamed(head.Author).Replication!.Fleets.Site.Find(head.Name)!.Editions;
        var (values, users) = (new Dictionary<string, string>(), new Dictionary<string, string>());
        foreach (var entry in store.Find(name.Root)!.Entries)
        {
            var content = FleetContent.Decode(store.Read(entry.Content))!;
            var body = JsonNode.Parse(content.Create.Body.Span)!;
            var writers = Writers.In(content)!;
            users[(string)body["spec"]!["value"]!] = writers.With(writers.Of(new("/spec/value", ""))).Single().Name;
            if (!values.TryAdd(Stores.NameIn(body)!, (string)body["spec"]!["value"]!))
                world.Violate(FleetJudge.Once, $"{Stores.NameIn(body)}: edition {name.Number} has it twice");
        }

        world.Tell(head.Author, null, $"edition {name.Number} has {string.Join(' ', values.Select(one => $"{one.Key}={one.Value}"))}");
        return _editions[name] = new(name.Number, values) { Users = users };
    }

    private sealed class Trust(FleetMembers members, string site) : IFleetTrust
    {
        public string Site => site;

        public string Key { get; } = members._keys[site];

        public long Version => members._version;

        public IEnumerable<string> Members => members.Names;

        public IEnumerable<string> Dissenting => [];

        public byte[] Sign(byte[] content)
        {
            var signature = SHA512.HashData(content);
            if (Head.Read(Statement.Read(StatementKind.Head, [.. content, .. signature])) is { } head)
                (members.Signing ?? members.OnSigned)(head);
            return signature;
        }

        public string? NameOf(string key) => members._keys.FirstOrDefault(one => one.Value == key).Key;

        public string? SignerOf(Statement statement) => NameOf(statement.Signer);

        public bool IsProven(string other) => members._keys.ContainsKey(other);

        public bool IsAdmin(string other) => FleetScenario.Admins.Contains(other);

        public bool MayWrite(string other, string service) => other == site || IsAdmin(other);
    }
}
