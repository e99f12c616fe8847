using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>A verdict that replicas differ in their existence, or in what users have written.</summary>
/// <param name="Missing">The sites that have no replica.</param>
/// <param name="Differing">The sites whose replicas differ: from the right ones, or else from the first site's.</param>
/// <param name="Fields">The first fields that differ, for a person. It has no values.</param>
/// <param name="HasCulprit">Whether those sites are known to be the wrong ones.</param>
internal sealed record Finding(ImmutableArray<string> Missing, ImmutableArray<string> Differing, string Fields, bool HasCulprit)
{
    // Earlier agents take no further member, so the cause is written at the end of the fields, where they show it.
    private const string BeforeCause = ", possibly by ";

    /// <summary>The site at which a client's write has made the difference; empty where none is known.</summary>
    public string ChangedAt { get; init; } = "";

    /// <summary>The broad writes that may have made the difference, with their site; empty for none.</summary>
    public string Cause { get; init; } = "";

    /// <summary>Whether the wrong sites are known, and no client can have meant the difference.</summary>
    public bool IsDrift => HasCulprit && Cause.Length == 0;

    /// <summary>A site whose replica has not that difference; empty for none.</summary>
    public string Other { get; init; } = "";

    public long SinceUnixMs { get; init; }

    public ImmutableArray<string> Sites => Missing.AddRange(Differing);

    public bool IsWrong(string site) => HasCulprit && (Missing.Contains(site) || Differing.Contains(site));

    /// <summary>The finding without the sites that do not count any more; null when none is left.</summary>
    public Finding? Among(Predicate<string> counts) =>
        this with { Missing = Missing.RemoveAll(site => !counts(site)), Differing = Differing.RemoveAll(site => !counts(site)) } is
        { Sites.IsEmpty: false } left ? left : null;

    /// <summary>What is wrong, as the rest of a sentence that names the replicant.</summary>
    public string Describe()
    {
        string[] parts =
        [
            Missing.IsEmpty ? "" : $"is missing at {Listed(Missing)}",
            Differing.IsEmpty
                ? ""
                : $"{(IsDrift ? "is wrong" : "differs")} at {Listed(Differing)}{(Fields.Length > 0 ? $" in {Fields}" : "")}",
        ];
        var cause = Cause.Length > 0 ? BeforeCause + Cause
            : ChangedAt.Length > 0 ? $", after a client's write at {ChangedAt} alone"
            : HasCulprit ? ""
            : ", and it is not known which site is right";
        return string.Join(", and ", parts.Where(static part => part.Length > 0)) + cause;
    }

    /// <summary>What a client is told.</summary>
    public string WarningFor(ReplicantKey key) =>
        $"{FieldPointer.LastSegment(key.Collection)}/{key.MetaId} {Describe()}; see 'cheops status'";

    /// <summary>The commands that end it.</summary>
    public string[] CommandsFor(ReplicantKey key)
    {
        var sources = Differing.Take(1).Append(Other).Where(static site => site.Length > 0);
        return !HasCulprit ? [.. sources.Select(site => Repair("--from", site))]
            : IsDrift || Differing.IsEmpty ? [Repair("--site", Sites[0])]
            : [Repair("--from", Differing[0]), Repair("--site", Differing[0])];

        string Repair(string option, string site) =>
            Shell.Command("cheops replicants repair", key.DisplayPath(), "-s", key.Service, option, site);
    }

    public void Write(EntryWriter writer)
    {
        var fields = Cause.Length == 0 ? Fields : Fields + BeforeCause + Cause;
        if (Encoding.UTF8.GetByteCount(fields) > Bounds.ResponseExcerptSizeMax && Cause.Length > 0) fields = BeforeCause + Cause;
        writer.Texts(Missing).Texts(Differing).Text(fields).Byte(HasCulprit ? (byte)1 : (byte)0).Text(ChangedAt).Text(Other)
            .Number(SinceUnixMs);
    }

    public static Finding Read(ref EntryReader reader) => new Finding(
        [.. reader.Texts(Bounds.GroupSitesReadMax, Bounds.SiteNameLengthMax)],
        [.. reader.Texts(Bounds.GroupSitesReadMax, Bounds.SiteNameLengthMax)],
        reader.Text(Bounds.ResponseExcerptSizeMax),
        reader.Byte() != 0)
    {
        ChangedAt = reader.Text(Bounds.SiteNameLengthMax),
        Other = reader.Text(Bounds.SiteNameLengthMax),
        SinceUnixMs = reader.Number(),
    }.WithCauseApart();

    /// <summary>Findings are equal by what they say, whenever they were made.</summary>
    public bool Equals(Finding? other) => other is not null && Missing.SequenceEqual(other.Missing)
        && Differing.SequenceEqual(other.Differing)
        && (Fields, HasCulprit, ChangedAt, Other, Cause) == (other.Fields, other.HasCulprit, other.ChangedAt, other.Other, other.Cause);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Fields, HasCulprit, Missing.Length, Differing.Length);

    private Finding WithCauseApart() => Fields.LastIndexOf(BeforeCause, StringComparison.Ordinal) is >= 0 and var at
        ? this with { Fields = Fields[..at], Cause = Fields[(at + BeforeCause.Length)..] }
        : this;

    private static string Listed(ImmutableArray<string> sites) =>
        sites.Length > 3 ? $"{sites[0]} and {sites.Length - 1} more sites" : string.Join(" and ", sites);
}
