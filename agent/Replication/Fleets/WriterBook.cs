using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Keeps the <see cref="Writers"/> of the draft's resources at the author.</summary>
internal sealed class WriterBook(ReplicationContext context, BlobStore blobs, BroadWrites broad, EmptyValues empties)
{
    private const int NamedFieldsMax = 3;

    /// <exception cref="FleetException">The resource has too many users for the write's.</exception>
    public static void RequireRoom(Author author, string address, DecodedOperation write)
    {
        // A PUT takes the others' values over, unless the service ignores parts of it.
        var most = write.Method == "PUT" ? Writers.UsersMax + 1 : Writers.UsersMax;
        if (ContentOf(author, author.Draft.Find(address)) is not { } content || Writers.CountIn(content) < most
            || Writers.In(content)?.IndexOf(Actor.Of(write)) >= 0) return;
        throw new FleetException(
            422, $"{write.Replicant.DisplayPath()} has values of {Writers.UsersMax} users, and a fleet keeps no more apart. Nothing was "
                + $"changed. PUT the whole resource first, for example as {Actor.NamesOf([content.Actor])}");
    }

    /// <summary>The writers of a resource that a write has left, and what its client is told of them; empty for nothing.</summary>
    /// <param name="author">The author.</param>
    /// <param name="write">The write.</param>
    /// <param name="observed">What it has done to the resource at the author.</param>
    /// <param name="content">The resource, with the write's user.</param>
    /// <param name="known">Its entry before the write; null for a new resource.</param>
    public async Task<(Writers Writers, string Warning)> AfterAsync(
        Author author, DecodedOperation write, ObservedWrite observed, FleetContent content, Entry? known)
    {
        // Nobody has written a container that was only brought along.
        var kind = context.ResourceOf(content.Create)!;
        var former = known?.Is(EntryMarks.Brought) == true ? null : ContentOf(author, known);
        var before = Attributed(kind, former);
        if (ContentFields.Of(kind, content) is not { } now || before is { Fields: null })
        {
            var ofFile = Attribution.OfFile(content.Actor, isWhole: write.Method != "PATCH", before?.Writers);
            return (ofFile, WarningOf(author, ofFile));
        }

        var form = new RequestForm(write.Profile, DocumentShape.Of(kind), write, await BodyOfAsync(write));
        var named = new NamedFields(form, new(ResourceContent.Decode(content.Repair.Body.Span)!.Item, now.All));
        var held = known is null ? null : author.Fleet.Holdings.At(known.Address)?.Entry;
        var applied = held is null || held.Content == known!.Content ? null : Attributed(kind, ContentOf(author, held));
        var writers = Attribution.After(content.Actor, named, now, before, applied);
        string[] warnings = before?.Fields is not { } was ? [WarningOf(author, writers)] :
        [
            WarningOf(author, writers), WarningOfUnnamed(observed, named, was, now),
            empties.WarningOf(observed.Replicant, named, (former!, was), (content, now)),
        ];
        return (writers, string.Join(". ", warnings.Where(static one => one.Length > 0)));
    }

    // Nothing tells a value that a write by filter has left from one that the service has derived from this request.
    private string WarningOfUnnamed(ObservedWrite write, NamedFields named, ContentFields was, ContentFields now)
    {
        if (named.IsWhole) return "";
        var cause = broad.CauseOf(write.Request.Replicant);
        var fields = string.Join(", ", now.All.All
            .Where(field => field.Kind == FieldKind.Leaf && now.Updates(field.Path) && was.All.Has(field.Path)
                && now.IsChangedSince(was, field) && !named.Has(field.Path) && !named.Mentions(field.Path)
                && (cause.Length > 0 ? named.IsPlain : write.HasLeftAlone(field.Path)))
            .Take(NamedFieldsMax).Select(static field => FieldPointer.Display(field.Path)));
        return fields.Length == 0 ? ""
            : cause.Length > 0 ? $"the fleet also gets a change of {fields} as this request's, which {cause} may have made"
            : $"the fleet also gets a change of {fields}, which was made at {context.Site} before this request, bypassing the agent";
    }

    // Some sites may not keep a resource's users apart.
    private string WarningOf(Author author, Writers writers)
    {
        if (writers.Users.Length == 1) return "";
        var earlier = context.Mesh.Sites
            .Where(static site => site is { IsSelf: false, EntryVersion: > 0 } && !site.Has(PeerFeature.Writers))
            .Select(static site => site.Name).Where(site => author.Fleet.Matches(site)).Order(StringComparer.Ordinal).ToList();
        if (earlier is not [var first, ..]) return "";
        return $"the resource has values of {Actor.NamesOf(writers.Users.Take(3))}. With an earlier version of Cheops, {first} "
            + $"{(earlier.Count > 1 ? $"and {Plural.Of(earlier.Count - 1, "more site")} " : "")}will write them all as this request's "
            + "user, also those that were refused there. Upgrade Cheops at the fleet's sites";
    }

    /// <summary>What a client is told when followers delete as other users, since a deletion names none; empty for nothing.</summary>
    /// <param name="author">The author, whose draft has the deletion.</param>
    /// <param name="deleter">The deletion's user.</param>
    /// <param name="addresses">The resource, and those that may have gone with it.</param>
    public static string WarningOfDeletion(Author author, Actor deleter, HashSet<string> addresses)
    {
        // No follower gets a write that is deleted before it is signed.
        var others = (author.Fleet.Editions.Find(author.Head.Newest.Root)?.Entries ?? [])
            .Where(entry => addresses.Contains(entry.Address) && !entry.Is(EntryMarks.Lasting) && !author.Draft.Has(entry.Id))
            .Select(entry => ContentOf(author, entry)?.Actor).OfType<Actor>().Where(user => !user.IsSameAs(deleter))
            .DistinctBy(static user => Actor.NamesOf([user])).Take(3).ToList();
        return others is [] ? ""
            : $"the other sites delete each resource as its last writer, here {Actor.NamesOf(others)}, and not as this request's user";
    }

    private static FleetContent? ContentOf(Author author, Entry? entry) =>
        entry is null ? null : FleetContent.Decode(author.Fleet.Editions.Read(entry.Content));

    private static AttributedContent? Attributed(ResourceProfile kind, FleetContent? content) =>
        content is not null && Writers.In(content) is { } writers ? new(writers, ContentFields.Of(kind, content)) : null;

    // A large body is gone after a start. The write then has only the fields that it has changed.
    private async Task<ReadOnlyMemory<byte>> BodyOfAsync(DecodedOperation write)
    {
        if (write.BodyHash.IsEmpty) return write.Body;
        try
        {
            using var lease = new BlobLease(blobs);
            await using var stored = new ContentBody(await lease.OpenAsync(write.BodyHash, write.BodySize, context.Closing));
            var body = await stored.ReadAllAsync(Edition.DocumentSizeMax);
            await Support.DocumentShare.CoverAsync(body);
            return body;
        }
        catch (IOException)
        {
            return default;
        }
    }
}
