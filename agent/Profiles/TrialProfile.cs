using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Profiles;

/// <summary>How a service is asked whether it would take a request, without carrying it out.</summary>
/// <param name="Mark">The parameter of the query that makes a request a trial.</param>
/// <param name="OpenApi">
/// Where the service lists the requests that take the parameter: one that does not know it would carry the trial out.
/// </param>
/// <param name="Unless">Texts in an answer by which it is no refusal: it may pass, or speaks of the trial alone.</param>
public sealed record TrialProfile(RequestMark Mark, string OpenApi, ImmutableArray<string> Unless)
{
    /// <summary>Whether a refusal may pass, or speaks of a trial alone.</summary>
    public bool MayPass(ReadOnlySpan<byte> answer)
    {
        foreach (var text in Unless)
        {
            if (answer.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0) return true;
        }

        return false;
    }

    /// <summary>Reads the member <c>trial</c>; null when there is none, or a mistake in it.</summary>
    internal static TrialProfile? Read(ProfileObject document)
    {
        if (document.Object("trial") is not { } trial) return null;
        var text = trial.Text("query", required: true) ?? "";
        var mark = RequestMark.Parse(text);
        if (text.Length > 0
            && (mark is not { Field: null } || !text[1..].All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or '=')))
            trial.Mistake(trial.PathOf("query"), $"'{text}' is not a parameter with a value, such as ?dryRun=All");
        var openApi = trial.Text("openApi", required: true) ?? "";
        if (openApi.Length > 0 && (openApi[0] != '/' || openApi.Any(static c => c is <= ' ' or > '~' or '#')))
            trial.Mistake(trial.PathOf("openApi"), $"'{openApi}' is not a path such as /openapi/v2");
        var unless = trial.Texts("unless");
        trial.Done();
        return mark is { Field: null } && openApi.Length > 0 ? new TrialProfile(mark, openApi, unless) : null;
    }
}
