using System.Text;
using Cheops.Agent.Api.Contracts;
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
        if (reader is not { MayChange: true }) Confidential.Redact(body);
        return new ApiAnswer(status, "application/json", ApiJson.Write(body));
    }

    /// <summary>What stands for the API where a service is named.</summary>
    public const string Service = "api";

    /// <summary>This failure, marked as one whose detail may have a service's text.</summary>
    public ApiAnswer QuotingService() => this with { Problem = Problem! with { QuotesService = true } };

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
