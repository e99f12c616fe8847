using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>Whose resource a write means.</summary>
internal enum Tenant
{
    /// <summary>The default tenant's, which its path alone names, or that of the replica's create.</summary>
    Default,

    Other,

    /// <summary>The service refuses the reads that would show it.</summary>
    Unknown,

    /// <summary>The service cannot be asked now.</summary>
    Unavailable,
}

/// <summary>What <see cref="TenantLook"/> has found.</summary>
/// <param name="Tenant">Whose resource the write means.</param>
/// <param name="Marks">What may choose another tenant; null when the write has nothing of the kind.</param>
/// <param name="Failure">Why the tenant is not known, for a person; else empty.</param>
internal readonly record struct TenantFinding(Tenant Tenant, TenantMarks? Marks, string Failure = "")
{
    /// <summary>For another tenant: the status of the read of the replica, and of the read in that tenant.</summary>
    public (int Replica, int Other) Statuses { get; init; }

    public string DoubtAbout(ReplicantKey key) =>
        $"no read shows whether {Marks} makes {key.DisplayPath()} another tenant's resource ({Failure})";
}

/// <summary>
/// Finds out whether a request's <see cref="TenantMarks"/> give its path another resource. A replicant is known by its path alone, so it is
/// always what a read without them shows. That read has the <see cref="ActingHeaders"/> with which the replica was made.
/// </summary>
internal sealed class TenantLook(ReplicationContext context, ReplicaReader reader, ReplicaTenants? recorded)
{
    /// <summary>Notes the tenant in which a create or an adoption has made a replica here.</summary>
    public void NoteCreated(ReplicantKey key, OperationId createdBy, DecodedOperation create) =>
        recorded?.Note(key, createdBy, create.DecodedHeaders.Tenant);

    /// <summary>Looks for the tenant of a replica that has none on record, after a write with a tenant's header has changed it.</summary>
    public async ValueTask NoteChangedAsync(DecodedOperation write, ReplicantKey key, string path)
    {
        if (recorded?.Of(key) is []) await FindActingAsync(write, key, path);
    }

    /// <summary>A write's user, acting in the tenant in which a replicant was made.</summary>
    public DecodedOperation InTenantOf(ReplicantKey key, DecodedOperation write) =>
        recorded?.Of(key) is { } lines && !lines.AsSpan().SequenceEqual(write.DecodedHeaders.Tenant) ? WithTenant(write, lines) : write;

    /// <summary>Reads a replica with a write's acting headers and with those of its create. Equal headers cost no request.</summary>
    public async ValueTask<TenantFinding> FindActingAsync(DecodedOperation write, ReplicantKey key, string path)
    {
        var own = write.DecodedHeaders.Tenant;
        if (recorded?.FindOther(key, own) is not var (create, lines)) return default;
        var marks = new TenantMarks([], [.. HeaderLines.Names(own).Union(HeaderLines.Names(lines))]) { AreActing = true };
        var (creator, target) = (WithTenant(write, lines), TargetOf(write, path));
        var meant = await ReadMeantAsync();
        if (meant.Response is { Status: 401 }) return default;
        var plain = await ReadPlainAsync();
        var found = await CompareAsync(plain, meant, marks, ReadPlainAsync, ReadMeantAsync);
        if (found.Tenant == Tenant.Unavailable) return found;

        // A replica of 0.3.0 has no row, nor has one whose site has lost its data. Its tenant is the first that shows it.
        var statuses = (Replica: plain.Response!.Status, Other: meant.Response!.Status);
        if (lines.Length == 0 && statuses.Replica != 200)
        {
            if (statuses.Other != 200 || found.Tenant == Tenant.Default) return default;
            if (statuses.Replica != 403) recorded.Note(key, create, own);
            return new(Tenant.Unknown, marks, $"its create's tenant is not on record, and a read without it gets {statuses.Replica}");
        }

        return found.Tenant == Tenant.Unknown && statuses.Replica != statuses.Other ? new(Tenant.Other, marks) { Statuses = statuses }
            : found.Tenant == Tenant.Default && lines.Length > 0 && own.Length > 0 ? new(Tenant.Unknown, marks, "both reads are equal")
            : found;

        Task<ServiceReply> ReadMeantAsync() => ReadAsync(write, target, ReadOptions.None, context.Closing);

        Task<ServiceReply> ReadPlainAsync() => ReadAsync(creator, target, ReadOptions.None, context.Closing);
    }

    /// <summary>Reads a write's item with and without its marks. A write without marks costs no request.</summary>
    /// <param name="write">The write, whose user reads.</param>
    /// <param name="path">The item's path at this site.</param>
    /// <param name="options">Whether another credential may stand in.</param>
    public async ValueTask<TenantFinding> FindAsync(DecodedOperation write, string path, ReadOptions options = ReadOptions.None)
    {
        if (TenantMarks.Of(write) is not { } marks) return default;
        var unmarked = write with { Headers = HeaderLines.Where(write.Headers.Span, name => !marks.Headers.Contains(name)) };
        var meant = await ReadMeantAsync();

        // The parameter for a field of the body may be unknown to the service.
        if (marks.AreGuessed && meant.Response is not { Status: 200 or 404 }) return default;

        // The service refuses the write itself, in its own words.
        if (meant.Response is { Status: 401 }) return default;
        return await CompareAsync(await ReadPlainAsync(), meant, marks, ReadPlainAsync, ReadMeantAsync);

        Task<ServiceReply> ReadMeantAsync() => ReadAsync(write, marks, path, context.Closing, options);

        Task<ServiceReply> ReadPlainAsync() => ReadAsync(unmarked, TargetOf(write, path), options, context.Closing);
    }

    private static DecodedOperation WithTenant(DecodedOperation write, byte[] lines)
    {
        var own = HeaderLines.Names(write.DecodedHeaders.Tenant);
        var others = HeaderLines.Where(write.Headers.Span, name => !own.Contains(name, StringComparer.OrdinalIgnoreCase));
        return write with { Headers = (byte[])[.. others, .. lines] };
    }

    private static async Task<TenantFinding> CompareAsync(
        ServiceReply plain, ServiceReply meant, TenantMarks marks, Func<Task<ServiceReply>> readPlain, Func<Task<ServiceReply>> readMeant)
    {
        if (WhyUnclear(plain, meant) is { } unclear) return unclear with { Marks = marks };
        var (first, marked) = (plain.Response!, meant.Response!);
        if (first.Status == marked.Status && (first.Status == 404 || first.Body.Span.SequenceEqual(marked.Body.Span))) return default;

        // Other clients may be changing the resource. So only a read between two equal ones proves a difference, and must repeat it.
        var (between, last) = ((await readMeant()).Response, (await readPlain()).Response);
        if (between is null || last?.Status != first.Status || (between.Status != first.Status && between.Status != marked.Status))
            return new(Tenant.Unavailable, marks, "the resource has changed between two reads");
        var isOther = between.Status == marked.Status && (first.Status != marked.Status
            || Differences(first, marked).Intersect(Differences(first, between)).Except(Differences(first, last)).Any());
        return isOther ? new(Tenant.Other, marks) { Statuses = (first.Status, marked.Status) } : default;
    }

    /// <summary>Reads an item in the tenant that a write's marks choose.</summary>
    public Task<ServiceReply> ReadAsync(
        DecodedOperation write, TenantMarks marks, string path, CancellationToken cancellation, ReadOptions options = ReadOptions.None) =>
        ReadAsync(write, TargetOf(write, path) + string.Join('&', marks.Parameters), options, cancellation);

    // The reader unwraps only what it reads without a query, so all of these reads have one.
    private static string TargetOf(DecodedOperation write, string path) =>
        $"{ResourcePaths.ReadPathOf(write.MatchedPath.MatchOf(Encoding.UTF8.GetBytes(path))) ?? path}?";

    // A 403 for only one of the two reads shows two resources as well. A 500 may be all that a path ever answers to a GET.
    private static TenantFinding? WhyUnclear(ServiceReply plain, ServiceReply meant)
    {
        ServiceReply[] both = [plain, meant];
        foreach (var reply in both)
        {
            if (reply.Response is not { } response || (ServiceStatus.IsBusy(response.Status) && response.Status is not (500 or 501)))
                return new(Tenant.Unavailable, null, reply.Describe());
        }

        var isRefusedAlike = plain.Response!.Status == meant.Response!.Status;
        return Array.FindAll(both, reply => reply.Response!.Status is not (200 or 404) && (reply.Response.Status != 403 || isRefusedAlike))
            is [var refused, ..] ? new(Tenant.Unknown, null, refused.Describe()) : null;
    }

    private static IEnumerable<string> Differences(BufferedResponse one, BufferedResponse other) =>
        (ResourceView.DocumentIn(one.Body.Span), ResourceView.DocumentIn(other.Body.Span)) is (JsonObject first, JsonObject second)
            ? Leaves.Differing(first, [second]).Select(Leaves.TextOf)
            : one.Body.Span.SequenceEqual(other.Body.Span) ? [] : [""];

    private Task<ServiceReply> ReadAsync(DecodedOperation user, string target, ReadOptions options, CancellationToken cancellation) =>
        reader.GetAsync(user, target, options | ReadOptions.WithHeaders | ReadOptions.Outline, cancellation);
}
