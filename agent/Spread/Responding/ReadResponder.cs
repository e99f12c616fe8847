using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Spread.Responding;

/// <summary>Responds to the client, and adds headers to the response. Nothing else in <c>Spread</c> does either.</summary>
internal static class ReadResponder
{
    /// <summary>Sends what a choice has come to. The other sites' calls are released first, since a response may last for hours.</summary>
    public static ValueTask RespondAsync(Exchange exchange, Reply reply, AskedSites asked)
    {
        Add(exchange, reply.Notes);
        var relayed = reply.Relayed is { } chosen ? asked[chosen].TakeCall() : null;
        asked.Dispose();
        if (relayed is not null) return relayed.AnswerClientAsync();
        return reply.Problem is { } problem ? exchange.RespondAsync(problem) : exchange.RespondAsync(200, AcceptedTypes.Json, reply.Json);
    }

    /// <summary>Streams a site's response to the client, or says why there is none.</summary>
    public static ValueTask RelayAsync(AskedSite site) => site.TakeCall().AnswerClientAsync();

    /// <summary>Sends the client's request to one site, and relays the response.</summary>
    public static async ValueTask ForwardAsync(SiteClient siteClient, PlannedRequest request, string site) =>
        await (await siteClient.TryAsync(request, site)).AnswerClientAsync();

    /// <summary>Responds with a problem.</summary>
    public static ValueTask RefuseAsync(Exchange exchange, Problem problem) => exchange.RespondAsync(problem);

    /// <summary>Responds that the sites' lists could not be read or joined, with the pause for which a site has asked.</summary>
    public static ValueTask RefuseListAsync(Exchange exchange, IOException failure)
    {
        if (failure is PageRefusedException { RetryAfter: { Length: > 0 } pause }) exchange.ResponseEdits.Added.Add("Retry-After"u8, pause);
        return exchange.RespondAsync(SpreadProblems.OfList(failure));
    }

    /// <summary>Sends a response that was read to its end, with the version that it shows under <c>&amp;&amp;</c>.</summary>
    public static ValueTask SendAsync(Exchange exchange, BufferedResponse response, ShownVersion? version = null)
    {
        version?.AddTo(exchange.ResponseEdits);
        return exchange.RespondAsync(response);
    }

    /// <summary>Sends a body that is at hand, with the status 200.</summary>
    public static ValueTask SendAsync(Exchange exchange, string mediaType, ReadOnlyMemory<byte> body, FieldLines? headers = null) =>
        exchange.RespondAsync(200, mediaType, body, headers);

    /// <summary>Streams a body that is made while it is sent.</summary>
    public static ValueTask StreamAsync(Exchange exchange, FieldLines headers, BodySource body, int status = 200) =>
        exchange.RespondAsync(status, headers, body);

    /// <summary>Adds a header to whichever response follows.</summary>
    public static void Add(Exchange exchange, ResponseNote note) =>
        (note.IsForAdmitted ? exchange.ForAdmitted : exchange.ResponseEdits.Added)
            .Add(note.IsPlan ? "Cheops-Plan"u8 : "Warning"u8, note.Value);

    /// <summary>Adds headers to whichever response follows.</summary>
    public static void Add(Exchange exchange, IEnumerable<ResponseNote> notes)
    {
        foreach (var note in notes) Add(exchange, note);
    }

    /// <summary>Adds <c>Warning</c> headers with these values.</summary>
    public static void Warn(Exchange exchange, IEnumerable<string> values, bool isForAdmitted = false)
    {
        foreach (var value in values) Add(exchange, new ResponseNote(IsPlan: false, value) { IsForAdmitted = isForAdmitted });
    }

    /// <summary>Adds <c>Cheops-Plan</c> in the place of all headers that earlier alternatives have added, but for warnings.</summary>
    public static void ReplacePlan(Exchange exchange, PlanTrail trail)
    {
        exchange.ClearEditsButWarnings();
        Add(exchange, ResponseNote.Plan(trail.ToString()));
    }

    /// <summary>Adds the warnings of a response that the client does not get.</summary>
    public static void PassWarnings(Exchange exchange, ResponseHead response)
    {
        var added = exchange.ResponseEdits.Added;
        foreach (ref readonly var line in response.Fields)
        {
            if (added.Written.Length < Bounds.WarningsSizeMax && Ascii.EqualsIgnoreCase(response.Name(line), "warning"u8))
                added.Add("Warning"u8, response.Value(line));
        }
    }
}
