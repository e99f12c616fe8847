using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Api;

/// <summary>An answer of the API.</summary>
/// <param name="Status">The status code.</param>
/// <param name="MediaType">The media type.</param>
/// <param name="Body">The body.</param>
/// <param name="Fields">Further fields, each line encoded; null for none.</param>
public sealed record ApiAnswer(int Status, string MediaType, ReadOnlyMemory<byte> Body, FieldLines? Fields = null)
{
    /// <summary>What failed; null for an answer that tells of no failure.</summary>
    public Problem? Problem { get; private init; }

    /// <summary>Text.</summary>
    public static ApiAnswer Text(int status, string text) => new(status, "text/plain; charset=utf-8", Encoding.UTF8.GetBytes(text));

    /// <summary>A record as JSON. What is <see cref="Confidential"/> stays in it only for a reader who may change something.</summary>
    internal static ApiAnswer Json(int status, ApiBody body, ApiRequest? reader = null)
    {
        if (reader is { MayChange: true }) return OfCommand(status, body);
        Confidential.Redact(body);
        return new(status, "application/json", QuotesInJson.Rewrite(ApiJson.Write(body), Quotes.Withheld));
    }

    /// <summary>The result of a command as JSON. Whoever may give a command may see all of it.</summary>
    internal static ApiAnswer OfCommand(int status, ApiBody body) =>
        new(status, "application/json", QuotesInJson.Rewrite(ApiJson.Write(body), Quotes.Shown));

    /// <summary>What stands for the API where a service is named.</summary>
    public const string Service = "api";

    /// <summary>This response for a reader who may change nothing: a failure loses its <see cref="Quotes"/>.</summary>
    public ApiAnswer ForAnyReader()
    {
        if (Problem is null) return this;
        var own = Problem with { Detail = Quotes.Withheld(Problem.Detail) };
        return this with { Problem = own, Body = own.ToJson() };
    }

    /// <summary>A failure.</summary>
    public static ApiAnswer Failure(string site, int status, string kind, string title, string detail, FieldLines? fields = null)
    {
        var problem = new Problem
        {
            Kind = kind,
            Title = title,
            Status = status,
            Detail = detail,
            Stage = Stage.Parse,

            // A command that has failed or run out of time may have taken effect, or still do.
            RetrySafe = status < 500,
            Site = site,
            Service = Service,
        };
        return new ApiAnswer(status, Problem.MediaType, problem.ToJson(), fields) { Problem = problem };
    }
}
