using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Spread.Watches;

/// <summary>What sites are asked for a watch.</summary>
internal sealed class WatchQuestions(SiteClient siteClient, PlannedRequest request, WatchQuery query)
{
    /// <summary>Elements that a site is asked for at once when a watch begins with what is there.</summary>
    private const int WatchPageSize = 500;

    private readonly string _types = AcceptedTypes.JsonOf(request.Exchange.Request);

    /// <summary>Whether the client wants to be told nothing of what is there, but only what changes from now on.</summary>
    public bool IsFromNow { get; } = query.From is null && !query.Options.BeginsWithState;

    /// <summary>The service's watch format.</summary>
    public IWatchFormat Format => query.Format;

    /// <summary>How tables look; null when there are none.</summary>
    public ListTable? Table => request.Profile.Lists.Table;

    /// <summary>What is known of the elements; null for conventions.</summary>
    public ResourceProfile? Resource { get; } = request.Profile.Paths.Match(request.Exchange.Path).Resource;

    /// <summary>What a site is asked.</summary>
    /// <param name="at">Up to where the client has seen what it has; null when only whether it answers is to be known.</param>
    public Question For(SiteVersion? at) => at switch
    {
        { Shown: Shown.All, Number: var version } =>
            new Question(Encoding.ASCII.GetBytes(query.ChangesTarget(version))) { Accept = _types },
        { } when !IsFromNow => After(""),
        _ => State("", 1),
    };

    /// <summary>What a site is asked for more of what is there.</summary>
    public Question After(string from) => State(from, WatchPageSize);

    /// <summary>Asks a site.</summary>
    public ValueTask<Call> AskAsync(string site, Question question) => siteClient.AskAsync(request, site, question);

    /// <summary>Opens an answer with what is there.</summary>
    public SiteList Open(string site, Call call) =>
        new(new ListPlace(site), new TimedBody(call), request.Profile.Lists, Resource, mayBeCut: false);

    private Question State(string from, int limit) =>
        new(Encoding.ASCII.GetBytes(query.StateTarget(from, limit))) { Accept = Format.ListMediaTypes(_types) };
}
