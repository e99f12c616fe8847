using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>Puts a <see cref="FakeKubernetes"/> behind a simulated site.</summary>
internal static class KubernetesService
{
    /// <summary>Gives a site a cluster as its service <c>kube</c>, with these namespaces beside <c>default</c>.</summary>
    public static FakeKubernetes StartKubernetes(this SimulatedSites sites, string site, params string[] namespaces)
    {
        // The sites' revisions are far apart, so that a version which reaches the wrong site is refused there.
        var cluster = new FakeKubernetes(site, sites.Time, firstRevision: 1000 * (site[^1] - '0'));
        foreach (var name in namespaces) cluster.Add($"{FakeKubernetes.Namespaces}/{name}");
        sites[site].Services["kube"] = cluster.AnswerAsync;
        return cluster;
    }

    public static async Task<string?> AnswerAsync(this FakeKubernetes cluster, Asked asked)
    {
        var words = asked.FirstLine.Split(' ');
        var response = await cluster.SendAsync(new(words[0], words[1], asked.Content)
        {
            ContentType = asked.Field("Content-Type")?.Split(';')[0] ?? "",
            Accept = asked.Field("Accept") ?? "",
            Authorization = asked.Field("Authorization") ?? "",
        });
        return SimulatedSites.Answer(response.Status, response.Body, $"Content-Type: {response.ContentType}\r\n");
    }

    /// <summary>From now on the requests that match get no response.</summary>
    public static void Hang(this FakeKubernetes cluster, Func<KubeRequest, bool> matches) =>
        cluster.BeforeRequest = request => matches(request) ? new TaskCompletionSource().Task : Task.CompletedTask;
}
