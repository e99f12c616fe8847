using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>One lost write of a fleet, as <c>cheops conflicts</c> has it.</summary>
internal sealed record FleetConflict(Fleet Fleet, LostWrite Lost)
{
    public string Id => Lost.Id;

    public ConflictInfo Describe()
    {
        var content = Lost.IsDeletion ? null : FleetContent.Decode(Fleet.Editions.Read(Lost.Entry.Content));
        return new()
        {
            Id = Id,
            Service = Fleet.Head.Service,
            Path = Lost.Entry.Address,
            Kind = "document",
            Reason = $"{Fleet.Head.Author} has taken over the fleet {Fleet.Name} without this write",
            Lost = new()
            {
                Value = Lost.IsDeletion ? "(removed)" : Encoding.UTF8.GetString((content?.Create.Body ?? default).Span),
                User = content?.Actor.Name ?? "",
                Site = content?.Actor.Origin ?? "",
                At = DateTimeOffset.FromUnixTimeMilliseconds(Lost.FoundUnixMs),
            },
        };
    }

    /// <summary>What a restore would do to the resource of the newest edition.</summary>
    public RestorePreview Preview(ReplicationContext context)
    {
        if (Lost.IsDeletion) return new() { Note = "removes the whole resource" };
        if (Fleet.Editions.Outline(Fleet.Head.Newest.Root) is not { } newest) return RestorePreview.Unknown("this site lacks the edition");
        if (newest.Entries.LastOrDefault(entry => entry.Address == Lost.Entry.Address) is not { } present)
            return new() { Note = "creates the resource again" };

        var (now, lost) = (CreateIn(present), CreateIn(Lost.Entry));
        if (now is not null && lost is not null && context.ResourceOf(lost) is { } kind && DocumentShape.Of(kind) is var shape
            && shape.Read(JsonTree.TryParse(now.Body.Span)) is { } before && shape.Read(JsonTree.TryParse(lost.Body.Span)) is { } after)
        {
            return new(before, after.Fields.Since(before.Fields));
        }

        return new() { Note = "replaces the whole resource, with all later changes" };

        Operation? CreateIn(Entry entry) => FleetContent.Decode(Fleet.Editions.Read(entry.Content))?.Create;
    }

    /// <returns>Why it is not ended; null when it is.</returns>
    public async Task<string?> EndAsync(bool restores)
    {
        try
        {
            await (restores ? Fleet.LostWrites.RestoreAsync(Lost) : Fleet.LostWrites.DismissAsync(Lost));
            return null;
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }
}

/// <summary>The conflicts of all fleets at this site.</summary>
internal sealed class FleetConflicts(FleetSite site)
{
    /// <summary>Those with an id or its beginning, or all, in the order of their writes.</summary>
    public List<FleetConflict> Find(string? id) =>
    [
        .. from fleet in site.All
           from lost in fleet.LostWrites.All.OrderBy(static one => one.At.Place)
           where id is null || IdAbbreviation.Matches(id, lost.Id)
           select new FleetConflict(fleet, lost),
    ];
}
