using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets;

/// <summary>Brings a person's command to a fleet's author, and carries it out there in the fleet's turn.</summary>
internal sealed class FleetChanges(FleetCommands commands)
{
    /// <summary>The commands, which are the last segments of their paths in the API.</summary>
    public static readonly string[] Verbs = ["set", "pause", "resume", "pin", "unpin", "override", "drop-hook", "delete"];

    private FleetParts Parts => commands.Site.Parts;

    /// <exception cref="FleetException">The command is refused, or the author does not respond.</exception>
    public async Task<FleetChangedResponse> RunAsync(string name, string verb, FleetChangeRequest request)
    {
        if (commands.Site.FindLiving(name) is null && Parts.Trust.IsAdmin(Parts.Site)) await commands.Site.News.AskAdminsAsync();
        if (verb == "set" && request.Service is { } service && commands.Site.FindLiving(name) is null)
            return await FoundAsync(name, service, request);

        var fleet = commands.Site.FindLiving(name) ?? throw NoFleet(name, verb);
        commands.RequireAdmin(fleet);
        if (fleet.Head.Author == Parts.Site) return await RunHereAsync(fleet, verb, request);

        var author = fleet.Head.Author;
        if (Parts.Links.IsEarlier(author))
            throw new FleetException(422, $"{author}, the author of the fleet {name}, needs an upgrade for this");
        var call = new EntryWriter().Text(name).Text(verb).Bytes(ApiJson.Write(request).Span);
        var (status, text) = Read(await Parts.Links.CallAsync(author, FleetCall.Command, call.Written));
        if (status != 200)
            throw status == 0 ? new FleetException(503, $"{fleet.WhyNoAuthor}. The command may have been carried out") : new(status, text);

        // A person may go on here from what they are told.
        await commands.Site.News.AskAsync(author);
        return ApiJson.TryRead<FleetChangedResponse>(text) ?? throw new FleetException(502, $"the response of {author} is malformed");
    }

    /// <summary>Responds to <see cref="FleetCall.Command"/> with a status, and the response or the reason.</summary>
    public async ValueTask<ReadOnlyMemory<byte>?> ServeAsync(Fleet fleet, string verb, ReadOnlyMemory<byte> json)
    {
        try
        {
            var request = ApiJson.TryRead<FleetChangeRequest>(Encoding.UTF8.GetString(json.Span));
            if (request is null || !Verbs.Contains(verb)) throw new FleetException(422, $"{Parts.Site} needs an upgrade for this command");
            return new EntryWriter().Small(200).Bytes(ApiJson.Write(await RunHereAsync(fleet, verb, request)).Span).Written;
        }
        catch (FleetException e)
        {
            return new EntryWriter().Small(e.Status).Text(e.Message).Written;
        }
    }

    private static (int Status, string Text) Read(ReadOnlyMemory<byte>? response)
    {
        var reader = new EntryReader(response ?? default);
        var (status, text) = (reader.Small(), reader.Text(EditionTransfer.ResponseSizeMax));
        return reader.IsWhole && status is 200 or (>= 400 and < 600) ? (status, text) : (0, "");
    }

    private FleetException NoFleet(string name, string verb) => new(
        404,
        $"{Parts.Site} knows no fleet '{Printable.Line(name)}'"
        + NearestName.Hint(name, [.. commands.Site.Living.Select(static one => one.Name)])
        + (verb is "set" or "override" or "pause" or "pin" && ScopeParser.IsName(name)
            ? $". To create it without a resource, run 'cheops fleets set {name} --service SERVICE --labels KEY=VALUE'"
            : ""));

    private async Task<FleetChangedResponse> FoundAsync(string name, string service, FleetChangeRequest request)
    {
        if (!Parts.Trust.IsAdmin(Parts.Site))
            throw new FleetException(403, $"{Parts.Site} cannot create a fleet, since it is not an admin site (CHEOPS_ADMINS)");
        if (!ScopeParser.IsName(name)) throw new FleetException(422, "a fleet's name is a letter, then letters, digits, '_', '.' or '-'");
        if (!Parts.Contents.HasService(service))
            throw new FleetException(422, $"{Parts.Site} has no instance of {Printable.Line(service)}, so it cannot be the fleet's author");
        if (Selector.TryParse(request.Labels ?? "", out var selector) is { } mistake) throw new FleetException(422, mistake);
        _ = SettingCommands.Of(FleetSettings.OfNewFleet, request);
        if (await commands.Site.FindAnywhereAsync(name) is null && commands.Site.IsUnproven(name))
            throw new FleetException(503, $"other sites have a fleet {name} whose author was removed. Run 'cheops fleets take {name}'");

        var fleet = await commands.Site.FoundAsync(name, service, selector);
        if (fleet.Author is null)
            throw new FleetException(409, $"{fleet.Head.Author} has just created the fleet {name}. Repeat the command");
        var response = await RunHereAsync(fleet, "set", request);
        response.Changes =
        [
            $"the fleet {name} is created for {Plural.Of((int)response.Sites, "site")} with {selector}, and is written at {Parts.Site}",
            .. response.Changes.Except([SettingCommands.Unchanged]),
        ];
        return response;
    }

    private async Task<FleetChangedResponse> RunHereAsync(Fleet fleet, string verb, FleetChangeRequest request)
    {
        FleetChangedResponse response;
        using (await fleet.TakeTurnAsync())
        {
            var author = fleet.Author is { Head.IsDeleted: false } living ? living : throw new FleetException(409, fleet.WhyNoAuthor);
            if (verb is "override" or "drop-hook" || request.Resources == FleetChangeRequest.Remove) await author.RequireSettledAsync();
            var settings = new SettingCommands(Parts, author);
            response = verb switch
            {
                "set" => settings.Set(request),
                "pause" or "resume" => settings.Pause(verb == "pause"),
                "pin" or "unpin" => settings.Pin(request.Sites ?? [], verb == "pin"),
                "override" => new OverrideChange(Parts, author).Run(request),
                "drop-hook" => DropHook(author, request),
                _ => new FleetDeletion(Parts, author).Run(request),
            };
            author.Chore.Request();
        }

        if (response.IsDone) Parts.Tell($"an administrator has run 'cheops fleets {verb} {fleet.Name}'");
        if (fleet.Ending.IsDue) await fleet.Follower.Chore.RunNowAsync();
        return response;
    }

    private static FleetChangedResponse DropHook(Author author, FleetChangeRequest request)
    {
        var kept = author.Snapshot().Entries.Where(static entry => entry is { IsSyncHook: true, Removed: not 0 }).ToList();
        var named = kept.FindAll(hook => request.Hook is ['/', ..]
            ? request.Hook == hook.Address
            : request.Hook?.Split('/')[^1] == hook.Address[hook.Collection.Length..]);
        if (named is not [var dropped])
        {
            throw named.Count > 1
                ? new FleetException(
                    422, $"several hooks have that name. Give one of {string.Join(", ", named.Select(static one => one.Address))}")
                : new(404, $"the fleet {author.Head.Name} keeps no hook '{Printable.Line(request.Hook ?? "")}'. "
                    + $"'cheops fleets {author.Head.Name}' lists them. Delete a Job that still exists with the fleet's scope first");
        }

        author.Amend(new(DraftChangeKind.Drop, dropped), request.User ?? "");
        var skipping = author.Waves.Sites(author.Head).Count(static site => !site.IsReady);
        return new()
        {
            Changes = [$"the next edition drops {dropped.Address}. New sites skip it, "
                + $"and so may the {Plural.Of(skipping, "site")} not ready now"],
            Sites = skipping,
        };
    }
}
