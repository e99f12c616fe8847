using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Translation.Text;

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
