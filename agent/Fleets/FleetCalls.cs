using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>Responds to other members' calls about fleets, and decides who may ask what.</summary>
internal sealed class FleetCalls(FleetSite site, FleetCommands commands)
{
    /// <summary>Most batches of objects that a site prepares at a time.</summary>
    private const int ServedMax = 4;

    private readonly Support.Turns<int> _serving = new();
    private int _served;

    private FleetParts Parts => site.Parts;

    /// <summary>The response; null for a refusal.</summary>
    /// <exception cref="IOException">This site's disk fails.</exception>
    public async Task<ReadOnlyMemory<byte>?> ServeAsync(string caller, FleetCall call, ReadOnlyMemory<byte> request)
    {
        using var turn = call == FleetCall.Objects
            ? await _serving.TakeAsync((int)((uint)Interlocked.Increment(ref _served) % ServedMax), Parts.Closing)
            : null;
        return await Serve(caller, call, new(request));
    }

    private ValueTask<ReadOnlyMemory<byte>?> Serve(string caller, FleetCall call, EntryReader request)
    {
        if (call == FleetCall.News) return new(site.News.Serve(ref request));
        if (call == FleetCall.Labels) return new(site.News.ServeLabels(ref request));

        var name = request.Text(Bounds.SiteNameLengthMax);
        if (call == FleetCall.Repair) return RepairAsync(caller, name);
        if (site.Find(name) is not { } fleet) return default;
        return call switch
        {
            FleetCall.Objects => new(fleet.Transfer.Serve(caller, ref request)),
            FleetCall.Reports => new(fleet.Reporter.ServeAsync(caller, Statement.ReadAll(ref request, StatementKind.Report))),
            FleetCall.Awake when Parts.Trust.IsAdmin(caller) => new(Presence.Serve(Parts, fleet.Head, request.Byte())),
            FleetCall.Status when fleet.Head.Author == Parts.Site =>
                DescribeAsync(caller, fleet, proceeds: request.Byte() != 0, (FleetView)request.Byte()),
            FleetCall.Here when MayChange(caller, fleet) => new(ApiJson.Write(FleetInfos.Here(Parts, fleet, withQuotes: true))),
            FleetCall.History when Parts.Trust.IsAdmin(caller) => new(fleet.History.Serve(EditionName.Read(ref request))),
            FleetCall.Command when fleet.Head.Author == Parts.Site && MayChange(caller, fleet) =>
                commands.Changes.ServeAsync(fleet, request.Text(Bounds.SiteNameLengthMax), request.Bytes(Edition.ContentSizeMax)),
            FleetCall.Restore when MayChange(caller, fleet) =>
                RestoreAsync(fleet, LostWrite.Read(ref request), request.Bytes(Edition.ContentSizeMax), request.IsWhole),
            _ => default,
        };
    }

    private bool MayChange(string caller, Fleet fleet) => Parts.Trust.IsAdmin(caller) && Parts.Trust.MayWrite(caller, fleet.Head.Service);

    private async ValueTask<ReadOnlyMemory<byte>?> DescribeAsync(string caller, Fleet fleet, bool proceeds, FleetView view) =>
        !Parts.Trust.IsAdmin(caller) || (proceeds && !MayChange(caller, fleet)) ? Absent.Bytes
            : ApiJson.Write(proceeds ? await commands.ProceedAsync(fleet) : await FleetInfos.OfAsync(Parts, fleet, view));

    private static async ValueTask<ReadOnlyMemory<byte>?> RestoreAsync(
        Fleet fleet, LostWrite lost, ReadOnlyMemory<byte> content, bool isWhole) =>
        isWhole ? new EntryWriter().Text(Report.Shorten(await fleet.LostWrites.WriteAgainAsync(lost, content))).Written : Absent.Bytes;

    private async ValueTask<ReadOnlyMemory<byte>?> RepairAsync(string caller, string service) =>
        commands.FleetsAt(Parts.Site, service).All(fleet => MayChange(caller, fleet))
            ? ApiJson.Write(new FleetsResponse { Site = Parts.Site, Fleets = await commands.RepairHereAsync(service) })
            : Absent.Bytes;
}
