using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Two sites with the service <c>app</c>, and a third that votes. Requests enter at the first.</summary>
internal sealed class PairOfSites : IAsyncDisposable
{
    public const string Both = "Scope: Site1 & Site2\r\n";
    public const string Json = "Content-Type: application/json\r\n";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly CredentialSeal _seal;

    private PairOfSites(string resources, string members)
    {
        var text = $$"""{ "profile": "app", "services": { "app": { {{members}} "resources": { {{resources}} } } } }""";
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out var profile, out var mistakes), string.Join('\n', mistakes));
        Sites = new SimulatedSites(profile!, new MemoryBodyStore(), "Site1", "Site2", "Site3");
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
    }

    public SimulatedSites Sites { get; }

    /// <param name="resources">The members of the profile's <c>resources</c>; null for the REST convention.</param>
    /// <param name="first">Site1's service.</param>
    /// <param name="second">Site2's service.</param>
    /// <param name="members">Further members of the service, each with a comma after it.</param>
    public static async Task<PairOfSites> StartAsync(
        string? resources, Func<Asked, string?> first, Func<Asked, string?> second, string members = "")
    {
        var pair = new PairOfSites(resources ?? """ "resources": { "collection": "/{path+}", "item": "/{path+}/{id}" } """, members);
        pair.Sites["Site1"].Services["app"] = asked => Task.FromResult(first(asked));
        pair.Sites["Site2"].Services["app"] = asked => Task.FromResult(second(asked));
        await pair.Sites.ReplicateAsync(1, pair._seal);
        return pair;
    }

    public static string Answer(int status, string body, string headers = "") => SimulatedSites.Answer(status, body, Json + headers);

    public static int StatusOf(Asked response) =>
        int.Parse(response.FirstLine.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);

    public Task<Asked> AskAsync(string method, string target, string headers = "", string body = "") =>
        Sites.WithTimeAsync(Sites["Site1"].AskAsync("app", method, target, headers, body));

    /// <summary>The requests that a site's service has got.</summary>
    public Asked[] Got(string site)
    {
        lock (Sites[site].Log) return [.. Sites[site].Log.Select(one => one.Asked)];
    }

    /// <summary>Waits for an operation to fail at Site2, and returns the reason that is recorded.</summary>
    public async Task<string> FailureAsync()
    {
        await Sites.UntilAsync("an operation fails at Site2", () => Failed() is not null);
        return Failed()!;

        string? Failed() => Sites["Site1"].Replication!.Groups
            .SelectMany(runner => runner.Read(state => state.Open.Select(one => one.View).ToArray()))
            .FirstOrDefault(one => one.IsDiverged)?.ResultAt("Site2")?.Excerpt;
    }

    public async ValueTask DisposeAsync()
    {
        Assert.Empty(Sites["Site1"].Errors.Concat(Sites["Site2"].Errors));
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }
}
