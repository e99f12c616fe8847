using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Workflows;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>A resource that a replicant needs, or that needs it.</summary>
/// <param name="service">Its service.</param>
/// <param name="path">Its path; its id where this site knows no more.</param>
internal sealed class Relation(string service, string path)
{
    public string Service => service;

    public string Path => path;

    /// <summary>The other site of a loan; empty for no loan.</summary>
    public string Site { get; init; } = "";

    public bool IsAway { get; init; }

    /// <summary>Whether only the replica's content names it. The API lists replicants and loans to every reader anyway.</summary>
    public bool IsConfidential { get; init; }
}

/// <summary>Finds what a replicant needs, and what needs it. Only <see cref="ReadAsync"/> makes a request.</summary>
internal sealed class ReplicantRelations(
    ReplicationContext context, ResourceIndex index, ReplicantSearch search, NeedFinder finder, LoanBook loans, LoanBook lent)
{
    private Reliances Reliances => index.Store.Reliances;

    /// <summary>What this site's replica refers to now; nothing when the service does not show it in time.</summary>
    public async Task<List<Need>> ReadAsync(ReplicantRecord record)
    {
        if (!record.LocalIds.ContainsKey(context.Site) || context.ResourceOf(record) is not { References.IsEmpty: false }) return [];
        using var deadline = context.DeadlineIn(Timeouts.ListProbeMs);
        try
        {
            var user = Principal.OperatorOf(record, context.ProfileOf(record.Key));
            return await finder.OfAsync(record.Key, record.Resource, user).WaitAsync(deadline.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return [];
        }
    }

    /// <summary>Its loans, what it is in, what it is recorded to rely on, and what <see cref="ReadAsync"/> has found; each once.</summary>
    public List<Relation> NeedsOf(ReplicantRecord record, List<Need> read)
    {
        var (key, found) = (record.Key, new Dictionary<string, Relation>());
        foreach (var one in loans.All())
        {
            if (!IsBorrower(record, one)) continue;
            var (service, path) = (one.Loan.Service, AtRisk.PathOf(context.Profiles, one.Loan.Service, one.Loan.Resource, one.Loan.Id));
            var known = index.Find(service, Encoding.UTF8.GetBytes(path))?.Record;
            found.TryAdd(
                Reliances.MetaAddressOf(service, path),
                known?.LocalIds.ContainsKey(context.Site) == true ? Of(known) : OfLoan(service, path, one.Loan.Site));
        }

        if (index.FindAbove(key.Service, Encoding.ASCII.GetBytes(key.ItemPath()))?.Record is { } parent)
            found.TryAdd(Reliances.MetaAddressOf(key.Service, parent.Key.ItemPath()), Of(parent));
        foreach (var need in finder.In(key, record.Resource, default).Concat(read))
        {
            if (need.IsOptional) continue;
            var known = finder.RecordOf(need.Key);
            found.TryAdd(
                Reliances.MetaAddressOf(need.Key.Service, need.Key.ItemPath()),
                known is null ? new(need.Key.Service, need.Key.DisplayPath()) { IsConfidential = need.Reference is not null } : Of(known));
        }

        foreach (var address in Reliances.AddressesOf(key))
        {
            if (!found.ContainsKey(address)) found[address] = At(address, key);
        }

        return Sorted([.. found.Values]);
    }

    /// <summary>The replicants that rely on it or are in it, and what other sites have made with it.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="hasMore">Whether there may be more: at most <see cref="Bounds.ReliantsMax"/> are found.</param>
    public List<Relation> ReliantsOf(ReplicantRecord record, out bool hasMore)
    {
        var (key, profile) = (record.Key, context.ProfileOf(record.Key));
        var found = Reliances.On(key.Service, key.ItemPath()).ConvertAll(Of);
        var kind = profile.Paths.Match(Encoding.ASCII.GetBytes(key.ItemPath())).Resource;
        hasMore = found.Count >= Bounds.ReliantsMax;
        if (kind is null) return Sorted(found);

        foreach (var one in lent.With(key.Service, kind.Name, Uri.EscapeDataString(key.MetaId)))
            found.Add(OfLoan(one.Service, AtRisk.PathOf(context.Profiles, one.Service, one.Resource, one.Id), one.Loan.Site));
        if (kind.IsContainer())
        {
            var inside = search.Scan(
                key.MetaId.Split('.')[0],
                other => other.Key.Service == key.Service && other.Key != key && profile.NameOfContainer(kind, other.Key) == key.MetaId,
                Bounds.ReliantsMax + 1);
            found.AddRange(inside.Found.Select(Of));
            hasMore |= !inside.IsExhaustive;
        }

        hasMore |= found.Count > Bounds.ReliantsMax;
        return Sorted(found).GetRange(0, Math.Min(found.Count, Bounds.ReliantsMax));
    }

    private static Relation Of(ReplicantRecord record) => new(record.Key.Service, record.Key.DisplayPath());

    private static List<Relation> Sorted(List<Relation> relations)
    {
        relations.Sort(static (a, b) => string.CompareOrdinal($"{a.Service} {a.Path} {a.Site}", $"{b.Service} {b.Path} {b.Site}"));
        return relations;
    }

    private Relation OfLoan(string service, string path, string site) => new(service, path)
    {
        Site = site,
        IsAway = context.Mesh.Sites.Named(site)?.State is not (SiteState.Up or SiteState.Draining),
    };

    private bool IsBorrower(ReplicantRecord record, Borrower one) => one.Service == record.Key.Service
        && Uri.UnescapeDataString(one.Id) == record.AddressAt(context.Site)?.Id
        && context.ResourceOf(record.Key, one.Resource)?.RecordedName == record.Resource;

    // An address has a path without the service's prefix, or only a unique id.
    private Relation At(string address, ReplicantKey from)
    {
        var space = address.IndexOf(' ', StringComparison.Ordinal);
        var (service, path) = (address[..space], address[(space + 1)..]);
        if (path.LastIndexOf('/') == 0) path = path[1..];
        else if (service == from.Service)
            path = Encoding.UTF8.GetString(context.ProfileOf(from).Paths.Match(Encoding.UTF8.GetBytes(from.Collection)).Prefix) + path;
        return search.FindInIndex(path, service) is [var known] ? Of(known) : new(service, path) { IsConfidential = true };
    }
}
