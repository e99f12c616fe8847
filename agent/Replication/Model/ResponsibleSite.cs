using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>Which site does background work that several could do. Each site applies the same rule to what it sees of the mesh.</summary>
internal static class ResponsibleSite
{
    /// <summary>Sampling and repairs need a replica to read from: the first site that is up and has one.</summary>
    public static string? ForReplicant(ImmutableArray<SiteStatus> mesh, ReplicantRecord record) =>
        mesh.WithWorkingDisk().FirstThere(record.LocalIds.Keys) ?? mesh.FirstThere(record.LocalIds.Keys);

    /// <summary>A refused request is retried by its origin where that can: no other site can prove where the user has entered.</summary>
    public static string? ForRetry(ImmutableArray<SiteStatus> mesh, ReplicantRecord record, string origin) =>
        mesh.WithWorkingDisk().FirstThere(record.LocalIds.Keys.Where(site => site == origin)) ?? ForReplicant(mesh, record);

    /// <summary>
    /// A new division is the coordinator's, so that of two parts of a cut only the one with the majority divides. A coordinator without
    /// a share, such as a witness, leaves it to the first holder that is up, here or at the coordinator: it may lead for two holders
    /// that do not hear each other.
    /// </summary>
    public static string? ForDivision(ImmutableArray<SiteStatus> mesh, string? coordinator, ImmutableArray<string> holders)
    {
        if (coordinator is not { Length: > 0 }) return null;
        if (holders.Contains(coordinator)) return coordinator;
        return holders.Order(StringComparer.Ordinal).FirstOrDefault(holder => IsUpHere(holder) || IsUpAtCoordinator(holder));

        bool IsUpHere(string holder) => mesh.Named(holder) is { } site && Nearness.IsThere(site);

        bool IsUpAtCoordinator(string holder) =>
            mesh.Named(coordinator) is { } there && there.HasLinkWith(holder);
    }

    /// <summary>A move is completed by the site where it was requested, else by the first candidate that is up.</summary>
    public static string? ForMove(ImmutableArray<SiteStatus> mesh, string self, string origin, IEnumerable<string> candidates) => candidates
        .OrderBy(site => site == origin ? 0 : 1)
        .FirstOrDefault(site => site == self || mesh.Any(other => other.Name == site && other.IsUpAndWritable));
}
