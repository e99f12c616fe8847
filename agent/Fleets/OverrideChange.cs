using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets;

/// <summary>
/// Carries out <c>cheops fleets override</c> at the author, in the fleet's turn. It takes all overrides of a request, or none.
/// </summary>
internal sealed class OverrideChange(FleetParts parts, Author author)
{
    /// <summary>Most overrides that a response names one by one, and most warnings.</summary>
    private const int NamedMax = 10;

    private readonly OverrideTargets _draft = EditionReview.TargetsIn(parts, author.Fleet, author.Snapshot());
    private readonly List<string> _warnings = [];
    private readonly HashSet<string> _unknown = new(StringComparer.Ordinal);

    private readonly Dictionary<string, Labels> _sites = author.Waves.Sites(author.Head)
        .ToDictionary(static site => site.Name, site => parts.Labels.Of(site.Name), StringComparer.Ordinal);

    /// <summary>The overrides of the draft at the author, and of the newest edition elsewhere.</summary>
    /// <exception cref="FleetException">This site lacks that edition.</exception>
    public static OverridesResponse List(FleetParts parts, Fleet fleet, Edition? draft)
    {
        var edition = draft ?? fleet.Editions.Find(fleet.Head.Newest.Root) ?? throw new FleetException(
            409, $"{parts.Site} lacks the newest edition of the fleet {fleet.Name}. Run the command at {fleet.Head.Author}");
        var targets = EditionReview.TargetsIn(parts, fleet, edition);
        return new()
        {
            Overrides =
            [
                .. edition.Overrides.Select(one => new OverrideInfo
                {
                    Resource = one.Key.Address,
                    Site = Omitted.IfEmpty(one.Key.Site),
                    Labels = Omitted.IfEmpty(one.Key.Labels.ToString()),
                    Field = one.Key.Field,
                    Value = one.Value,
                    Replaces = Omitted.IfEmpty(one.Replaces),
                    Target = targets.StateOf(one) switch
                    {
                        TargetState.NoResource => "no resource",
                        TargetState.Lost => "lost",
                        TargetState.Absent => "added",
                        _ => "replaced",
                    },
                }),
            ],
        };
    }

    /// <exception cref="FleetException">An override is malformed, or has no place in its resource.</exception>
    public FleetChangedResponse Run(FleetChangeRequest request)
    {
        if (request.Overrides is not { Length: > 0 and <= Override.CountMax } asked)
            throw new FleetException(422, $"give 1 to {Override.CountMax} overrides");
        var all = asked.Index().SelectMany(one => Numbered(one.Item, asked.Length > 1 ? one.Index + 1 : 0)).ToList();
        if (all.GroupBy(static one => one.Key).FirstOrDefault(static same => same.Any(one => !one.Says(same.First()))) is { } twice)
            throw new FleetException(422, $"nothing was changed: {Printable.Line(twice.Key.ToString())} has two values");

        var changes = all.DistinctBy(static one => one.Key).Where(author.Draft.IsChangedBy).ToList();
        if (changes.Count == 0) return new() { Changes = ["nothing changes: the fleet has these overrides already"] };
        var keys = changes.Select(static one => one.Key).ToHashSet();
        List<Override> after =
            [.. author.Draft.Overrides.Values.Where(one => !keys.Contains(one.Key)), .. changes.Where(static one => one.Value.Length > 0)];
        if (after.Count > Override.CountMax || after.Sum(static one => (long)one.Size) > Override.TotalSizeMax)
            throw new FleetException(422, $"a fleet has at most {Override.CountMax} overrides, of {Override.TotalSizeMax} bytes together");

        var addresses = changes.Select(static one => one.Key.Address).Distinct().ToList();
        var isReturn = !author.Head.IsStable
            && addresses.Exists(address => !author.Review.HasStableOverrides(address, author.Review.Newest.Overrides)
                && author.Review.HasStableOverrides(address, after));
        author.Amend(
            DraftChange.Of(DraftChangeKind.Overrides, "") with { Overrides = [.. changes], IsReturn = isReturn }, request.User ?? "");
        return Describe(changes, after.ToLookup(static one => one.Key.Address), addresses);
    }

    private FleetChangedResponse Describe(List<Override> changes, ILookup<string, Override> after, List<string> addresses)
    {
        var reached = _sites.Where(site => changes.Exists(one => one.Key.IsFor(site.Key, site.Value))).ToList();
        var failing = (from site in reached
                       from address in addresses
                       where _draft.EntryAt(address) is not null
                       let own = after[address].Where(one => one.Key.IsFor(site.Key, site.Value))
                       let refusal = SiteValues.Of(own, _draft.DocumentAt(address), site.Key, site.Value).Refusal
                       where refusal is not null
                       select (Site: site.Key, Refusal: refusal)).DistinctBy(static one => one.Site).ToList();
        if (failing is [var first, ..])
            _warnings.Insert(0, $"{Plural.Of(failing.Count, "site")} will fail. At {first.Site}, {first.Refusal}");
        if (reached.Select(static site => site.Key).Where(author.Head.Settings.IsPinned).ToList() is [_, ..] pinned)
            _warnings.Insert(0, $"pinned sites get no override until they are unpinned: {SettingCommands.Some(pinned)}");
        if (author.Head.Settings.IsPaused) _warnings.Insert(0, $"the fleet is paused until 'cheops fleets resume {author.Head.Name}'");
        if (author.AwaitsRollout) _warnings.Insert(0, FleetInfos.WhyWritesWait(author.Head));

        var warnings = _warnings.Distinct().ToList();
        var (set, removed) = (changes.Count(static one => one.Value.Length > 0), changes.Count(static one => one.Value.Length == 0));
        return new()
        {
            Changes =
            [
                .. changes.Take(NamedMax)
                    .Select(static one => $"{one.Key} {(one.Value.Length > 0 ? "is overridden" : "is no longer overridden")}"),
                $"{Plural.Of(set, "override")} set and {removed} removed, for {Plural.Of(reached.Count, "site")} now. "
                    + $"The sites follow in waves: see 'cheops fleets {author.Head.Name} --wait'",
            ],
            Sites = reached.Count,
            Warnings =
            [
                .. after.Count > 0 ? SettingCommands.OfEarlier(parts, _sites.Keys, "Until then, they get no edition with overrides") : [],
                .. warnings.Take(NamedMax),
                .. warnings.Count > NamedMax ? [$"{Plural.Of(warnings.Count - NamedMax, "more warning")} not shown"] : (string[])[],
            ],
        };
    }

    private List<Override> Numbered(OverrideInfo asked, int number)
    {
        try
        {
            return asked.Value is null ? Removals(asked) : [Made(asked)];
        }
        catch (FleetException e)
        {
            throw new FleetException(e.Status, $"nothing was changed: {(number > 0 ? $"override {number}: " : "")}{e.Message}");
        }
    }

    // Without a field, all overrides of the resource for those sites end.
    private List<Override> Removals(OverrideInfo asked)
    {
        var key = KeyOf(asked, out _);
        if (author.Draft.Overrides.ContainsKey(key)) return [new(key, "")];
        List<Override> found =
            [.. author.Draft.Overrides.Keys.Where(one => one with { Field = "" } == key).Select(static one => new Override(one, ""))];
        return found.Count > 0 ? found : throw new FleetException(
            404, "the fleet has no override of "
                + $"{Printable.Line(key.Field.Length > 0 ? key.ToString() : $"{key.Address} for {key.Sites}")}. "
                + $"'cheops fleets override {author.Head.Name}' lists them");
    }

    private OverrideKey KeyOf(OverrideInfo asked, out bool isEncoded)
    {
        var (site, resource) = (asked.Site ?? "", asked.Resource);
        if (resource is not ['/', _, ..] || resource.Length > Bounds.TargetSizeMax / 4
            || resource.Any(static one => one is '?' or '#' or <= ' '))
            throw Mistake($"'{Printable.Line(resource)}' is no path of a resource, such as /api/v1/namespaces/till/configmaps/settings");
        if (asked.Site is not null && (!ScopeParser.IsName(site) || asked.Labels is not null))
            throw Mistake("an override is for one site's name, or for labels");
        if (Labels.None.TryChange(asked.Labels ?? "", out var labels) is { } wrong)
            throw Mistake($"an override takes only labels that a site must all have: {wrong}");

        // An unset variable must not make an override one for all sites.
        if (asked.Labels is { } said && (labels.IsEmpty || labels.Pairs.Count != said.Count(static letter => letter == '=')))
            throw Mistake("each label of an override needs a value, as in region=north");

        var address = parts.Contents.AddressOf(author.Head.Service, resource);
        (var field, isEncoded) = asked.Field.Length == 0 && asked.Value is null ? ("", false) : FieldOf(asked, address);
        return new(address, site, labels, field);
    }

    private (string Field, bool IsEncoded) FieldOf(OverrideInfo asked, string address)
    {
        var path = OverridePath.Parse(asked.Field) ?? throw Mistake(
            $"'{Printable.Line(asked.Field)}' is no field, such as spec.containers[name=web].image, spec.rules[0].host or data['a.conf']");
        if (parts.Contents.Base64MembersOf(author.Head.Service, address) is not var (encoded, text)
            || (path.Members[0] != encoded && path.Members[0] != text))
        {
            return (path.ToString(), false);
        }

        if (path is not { Depth: 2, Members: [var member, var name] }) throw Mistake($"name one key of the secret, as in {text}.password");
        if (member == encoded && asked.Value is { } json && LooksEncoded(JsonTree.TextOf(Field.Parse(json))))
        {
            throw Mistake(
                $"the value of {path} looks like Base64, and each site would encode it again. Give the text itself. "
                + $"If this is the text, set {OverridePath.Of(text, name)}");
        }

        return (OverridePath.Of(encoded, name).ToString(), true);
    }

    private Override Made(OverrideInfo asked)
    {
        var key = KeyOf(asked, out var isEncoded);
        var (path, value) = (OverridePath.Parse(key.Field)!, JsonOf(asked.Value!, $"the value of {key.Field}"));
        var placeholders = new Placeholders("", Labels.None);
        _ = placeholders.Fill(value);
        if (placeholders.Unknown is { } unknown)
            throw Mistake($"{unknown} is neither ${{site}} nor ${{labels.KEY}}. For the text itself, write ${unknown}");
        if (path.WhyUnfit(value) is { } unfit) throw Mistake(unfit);
        if (isEncoded && value is not null && value.GetValueKind() != JsonValueKind.String)
            throw Mistake($"the value of {key.Field} must be a string");
        if (key.Site == parts.Site) _warnings.Add($"{key.Site} is the author, and its replica gets no override");
        else if (!key.Labels.IsEmpty && !_sites.Values.Any(own => own.Include(key.Labels)))
            WarnOfUnknown(
                key.Sites, $"no site of the fleet has {key.Sites} yet", _sites.Values.SelectMany(static own => own.Pairs).Distinct());
        else if (key.Site.Length > 0 && !_sites.ContainsKey(key.Site))
            WarnOfUnknown(key.Site, $"{key.Site} is no site of the fleet yet", _sites.Keys);

        var made = new Override(key, value?.ToJsonString() ?? "null") { IsEncoded = isEncoded, Replaces = ReplacedBy(asked, key, path) };
        if (made.Value.Length > Override.ValueSizeMax || made.Replaces.Length > Override.ValueSizeMax)
            throw Mistake($"a value has at most {Override.ValueSizeMax} bytes");
        RequirePlace(made, path, value);
        return made with { Found = _draft.StateOf(made) };
    }

    // A position means another element as soon as the list changes, so the override keeps the value that tells.
    private string ReplacedBy(OverrideInfo asked, OverrideKey key, OverridePath path)
    {
        if (!path.HasPosition)
            return asked.Replaces is null ? "" : throw Mistake("only a field with a position takes the value that it replaces");
        if (asked.Replaces is { } json) return JsonOf(json, "the replaced value")?.ToJsonString() ?? "null";

        // A script that is run again must not move the override to the element that has the position now.
        if (author.Draft.Overrides.GetValueOrDefault(key) is { } known) return known.Replaces;
        return _draft.DocumentAt(key.Address) is { } document && path.Find(document, out var present, out _) == TargetState.Present
            ? present!.ToJsonString()
            : throw Mistake(
                $"the fleet has no value at {key.Field} of {key.Address}. Name the element by a key, as in [name=web], "
                + "or give the value that the override replaces");
    }

    private void RequirePlace(Override made, OverridePath path, JsonNode? value)
    {
        var (address, field) = (made.Key.Address, made.Key.Field);
        if (_draft.EntryAt(address) is not { } entry)
        {
            var known = _draft.Edition.Entries.Select(static one => one.Address).Where(one => one != address);
            WarnOfUnknown(address, $"the fleet has no resource {address} yet, so the override waits for it", known);
            return;
        }

        if (entry.IsSyncHook && entry.Release.Split('*') is [var stem, _] && !address.EndsWith('*'))
            throw Mistake($"each run of this hook has a new name. To reach them all, override {stem[Entry.SyncPrefix.Length..]}*");
        if (entry.Is(EntryMarks.Record)) throw Mistake($"{address} is the record of a release, which must be the same at all sites");
        if (_draft.DocumentAt(address) is not { } document) throw Mistake($"{address} is no JSON document, so it has no fields");
        if (EditionReview.FactsOf(parts, author.Fleet, entry)?.WhyFixed(path) is { } reason) throw Mistake(reason);

        var state = _draft.StateOf(made);
        if (state == TargetState.Lost)
            throw Mistake(
                $"{address} has no place for {field}: an element is missing or ambiguous"
                + (made.Replaces.Length > 0 ? ", or has moved. To replace another value at that position, give it with --replaces" : ""));
        if (state == TargetState.Absent) _warnings.Add($"{address} has no {field}, so the sites add that field");
        else if (path.Find(document, out var present, out _) == TargetState.Present && value is not null
            && KindOf(present!) != KindOf(value))
            _warnings.Add($"{field} of {address} is {KindOf(present!)}, and the override makes it {KindOf(value)}");
    }

    // The search for a likely name is slow, and a file may have thousands of unknown ones.
    private void WarnOfUnknown(string name, string warning, IEnumerable<string> known)
    {
        if (_unknown.Add(name)) _warnings.Add(warning + (_unknown.Count <= NamedMax ? NearestName.Hint(name, [.. known]) : ""));
    }

    private static string KindOf(JsonNode value) => value.GetValueKind() switch
    {
        JsonValueKind.Object => "an object",
        JsonValueKind.Array => "a list",
        JsonValueKind.String => "a string",
        JsonValueKind.Number => "a number",
        _ => "true or false",
    };

    private static bool LooksEncoded(string text) =>
        text.Length >= 4 && System.Buffers.Text.Base64.IsValid(text) && Convert.FromBase64String(text) is var bytes && Utf8.IsValid(bytes)
        && !Encoding.UTF8.GetString(bytes).Any(static letter => char.IsControl(letter) && !char.IsWhiteSpace(letter));

    private static JsonNode? JsonOf(string json, string what)
    {
        try
        {
            var value = JsonTree.Parse(Encoding.UTF8.GetBytes(json));
            _ = value?.ToJsonString();
            return value;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw Mistake($"{what} is not JSON. A string needs double quotes, which a shell keeps within single ones: 'store=\"0042\"'");
        }
    }

    private static FleetException Mistake(string detail) => new(422, detail);
}
