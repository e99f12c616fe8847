using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Support;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Hosting;

/// <summary>The route behind <c>cheops backup</c>. It changes nothing, and takes POST so that only those who may change reach it.</summary>
/// <param name="site">This site.</param>
/// <param name="data">Its data.</param>
/// <param name="secrets">Its keys.</param>
/// <param name="opened">Its table of differences; null while replication is not opened.</param>
internal sealed class OnlyValuesApi(string site, DataDirectory data, SiteSecrets secrets, Func<DifferenceTable?> opened) : IApiSection
{
    public const string Path = "/_cheops/v1/only-values";

    /// <summary>A page ends with the entry that takes it beyond so many bytes.</summary>
    internal const int PageSize = 2 * 1024 * 1024;

    /// <inheritdoc/>
    public ImmutableArray<string> Paths => [Path];

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        if (request.Path != Path)
            return ApiAnswer.Failure(site, 404, "not-found", "The API has no such route", $"{Path} has nothing below it");
        if (request is not { Method: HttpMethod.Post, MayChange: true })
        {
            var allowed = new FieldLines().Add("Allow"u8, "POST");
            return ApiAnswer.Failure(site, 405, "method-not-allowed", "The method is not allowed", $"{Path} takes POST", allowed);
        }

        try
        {
            var all = opened()?.All ?? await OnlyValues.ReadEntriesAsync(data.Path, () => secrets.Keyring);
            return ApiAnswer.Json(200, PageOf(all, request.Query.GetValueOrDefault("after", "")), request);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return ApiAnswer.Failure(site, 409, "not-done", "The values cannot be read", e.Message);
        }
    }

    // By key and not by position, so that no entry is lost when another one goes between two pages.
    private OnlyValuesResponse PageOf(ICollection<DifferenceEntry> all, string after)
    {
        var rest = all.Where(static entry => entry.HasOwn).Select(static entry => (Name: entry.Key.ToString(), Entry: entry))
            .Where(one => string.CompareOrdinal(one.Name, after) > 0).OrderBy(static one => one.Name, StringComparer.Ordinal);
        var (entries, unrecorded, size, next) = (new List<string>(), new List<string>(), 0, (string?)null);
        foreach (var (name, entry) in rest)
        {
            var values = OnlyValues.Of([entry]);
            entries.AddRange(values.Entries.Select(static bytes => Convert.ToBase64String(bytes.Span)));
            unrecorded.AddRange(values.Unrecorded);
            if ((size += name.Length + values.Entries.Sum(static bytes => bytes.Length)) <= PageSize) continue;
            next = name;
            break;
        }

        return new() { Incarnation = data.Incarnation, Entries = [.. entries], Unrecorded = [.. unrecorded], Next = next };
    }
}
