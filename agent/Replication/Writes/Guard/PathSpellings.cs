using System.Buffers;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Guard;

/// <summary>
/// Recognizes a replicant's path in another spelling: in another case, without a domain's last dot, with a format suffix, parameters or
/// leading zeros, or with empty and dot segments. Only the service knows whether it reads both alike, so both are read as the user.
/// </summary>
internal sealed class PathSpellings(WriteParts parts)
{
    private static readonly SearchValues<byte> Marks = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZ.;%"u8);

    private readonly ReplicantStore _store = parts.Index.Store;

    /// <summary>Whether a path may spell one without capitals in another way; false is certain.</summary>
    public static bool MayBeUnusual(ReadOnlySpan<byte> path) =>
        path.ContainsAny(Marks) || path.IndexOf("//"u8) >= 0 || path.IndexOf("/0"u8) >= 0;

    /// <summary>Gives a request the replicant's own spelling if the service shows both to be one resource. In doubt, it warns.</summary>
    /// <returns>Whether the request has another path now; null after a warning.</returns>
    public async Task<bool?> RespellAsync(PlannedRequest request)
    {
        var exchange = request.Exchange;
        var path = Normalized(Encoding.ASCII.GetString(exchange.ResourcePath));
        if (Find(request.Service, path) is not { Spelled: var spelled, Own: var own, Record: var record }) return false;

        var (key, rest) = (record.Key, path[spelled.Length..]);
        var slash = rest == "/" ? rest : "";
        var (asSpelled, asOwn) = (parts.Instance.Ids.LocalPathOf(key, spelled), parts.Instance.Ids.LocalPathOf(key, own));
        var other = (await parts.ReadAsClientAsync(request, key, record.Resource, asSpelled + slash)).Response;
        if (other is { Status: 404 or 410 or 301 or 307 or 308 }) return false;
        var replica = (await parts.ReadAsClientAsync(request, key, record.Resource, asOwn + slash)).Response;
        var isSame = Compare(request, own, asSpelled, other, asOwn, replica);
        if (isSame is null)
        {
            var sites = parts.DescribeSites(record);
            var text =
                $"{spelled} may be another spelling of {own}, which is replicated at {sites}. This request is not replicated: use {own}";
            exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(parts.Context.Site, text));
        }

        if (isSame != true) return isSame;
        if (exchange.About is not null) exchange.About = Encoding.ASCII.GetBytes(own + rest);
        else exchange.ReplacePath(Encoding.ASCII.GetBytes(own + rest), asksForJson: HasSuffix(spelled) && !HasSuffix(own));
        return true;

        static bool HasSuffix(string item) => item.EndsWith(".json", StringComparison.OrdinalIgnoreCase);
    }

    // Null when the responses show neither. A copy has equal content too, so the response must have the replica's own names.
    private static bool? Compare(
        in PlannedRequest request, string own, string asSpelled, BufferedResponse? other, string asOwn, BufferedResponse? replica)
    {
        if (other is not { Status: 200 } || replica is not { Status: 200 }) return null;
        if (asSpelled == asOwn) return true;
        if (request.Profile.Paths.Match(Encoding.ASCII.GetBytes(own)).Resource is not { } kind) return null;
        if (kind.HasLooseIds && DiffersInIdCase(asSpelled, asOwn)) return true;
        if (PathCandidates.AreSame(kind, PathCandidates.IdIn(kind, replica.Body.Span) ?? "", replica.Body, other.Body) == false)
            return false;

        var fields = kind.Rules.Fields;
        if (Likeness.Of(kind, fields, other.Body) is not { } likeness) return null;
        if (Likeness.Of(kind, fields, replica.Body) is not { } ofReplica || likeness.DiffersFrom(ofReplica, withNumbers: true)) return null;

        var (given, segments) = (asSpelled.Split('/'), asOwn.Split('/'));
        var values = PathCandidates.ValuesIn(other.Body.Span);
        return segments.All(segment => (given.Contains(segment) && segment != segments[^1])
            || values.Contains(Uri.UnescapeDataString(segment))) ? true : null;
    }

    private static bool DiffersInIdCase(string path, string other) => path.Equals(other, StringComparison.OrdinalIgnoreCase)
        && path.AsSpan().CommonPrefixLength(other) > other.LastIndexOf('/');

    // The deepest replicant that a normalized path leads through, and spells in another way; null for none.
    private Spelling? Find(string service, string path)
    {
        Spelling? found = null;
        var (above, end) = ("", 0);
        foreach (var segment in path.Split('/')[1..])
        {
            end += 1 + segment.Length;
            if (segment == "..") above = above[..Math.Max(0, above.LastIndexOf('/'))];
            if (segment is "" or "." or "..") continue;

            var (item, bare) = ($"{above}/{segment}", $"{above}/{Bare(segment)}");
            var (hints, dotted) = (_store.Hints, segment.Contains('.', StringComparison.Ordinal) ? $"{Lower(item)}." : null);

            // What '/users.json' has created is at '/users/ID.json'.
            var formatted = IdNames.SuffixOf(segment) is [_, ..] suffix && IdShape.IsUnique(Bare(segment))
                ? $"{above}{suffix}/{Bare(segment)}"
                : null;
            above = item;
            foreach (var candidate in (string?[])[
                item, Lower(item), hints.WithCapitals(service, item), dotted,
                bare, Lower(bare), hints.WithCapitals(service, bare), formatted])
            {
                if (candidate is null || _store.AtItem(service, Encoding.ASCII.GetBytes(candidate)) is not { } record) continue;
                var asGiven = found is null ? path[..end] : found.Own + path[found.Spelled.Length..end];
                if (candidate != asGiven && parts.IsSharedHere(record) && parts.Context.ResourceOf(record) is not { IsVerbatim: true })
                    found = new Spelling(path[..end], candidate, record);
                above = candidate;
                break;
            }
        }

        return found;
    }

    // The segment without its parameters, its format suffix and the zeros before a number.
    private static string Bare(string segment)
    {
        segment = segment.Split(';')[0];
        if (segment.LastIndexOf('.') is > 0 and var dot && segment[(dot + 1)..].All(char.IsAsciiLetter)) segment = segment[..dot];
        return segment.TrimStart('0') is var number && IdShape.IsCounted(number) ? number : segment;
    }

    private static string Lower(string path) => Normalized(path.ToLowerInvariant());

    private static string Normalized(string path) =>
        Encoding.ASCII.GetString(PathNormalizer.Normalize(Encoding.ASCII.GetBytes(path), new byte[PathNormalizer.SizeMax(path.Length)]));

    private sealed class Spelling(string spelled, string own, ReplicantRecord record)
    {
        public string Spelled => spelled;

        public string Own => own;

        public ReplicantRecord Record => record;
    }
}
