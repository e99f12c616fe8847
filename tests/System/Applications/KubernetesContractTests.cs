using System.Net.Http.Headers;
using Cheops.Tests.Simulation.Contracts;
using Cheops.Tests.System.Harness;
using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.System.Applications;

/// <summary>The contract of the fake Kubernetes on a real API server, past its agent.</summary>
[Collection(WithKubernetes.Name)]
[Trait("Needs", "kubernetes")]
[Trait("Covers", "kubernetes-versions")]
public sealed class KubernetesContractTests(KubernetesSitesWithWitness sites) : KubernetesContract
{
    private readonly HttpClient _api = sites.ClientOfApiServer(site: 2);

    // Other tests list all namespaces of this server, and no controller empties one here.
    public override async Task DisposeAsync()
    {
        await SendAsync(new("PATCH", $"{Maps}/web", """{"metadata":{"finalizers":null}}"""));
        foreach (var path in (string[])[Maps, Deployments, Definition, Space]) await SendAsync(new("DELETE", path));
        var space = await ExpectAsync(200, "GET", Space);
        space.AsObject().Remove("spec");
        await ExpectAsync(200, "PUT", $"{Space}/finalize", space.ToJsonString());
        _api.Dispose();
    }

    protected override async Task<KubeResponse> SendAsync(KubeRequest request)
    {
        using var message = new HttpRequestMessage(new HttpMethod(request.Method), request.Target);
        message.Headers.Add("Accept", request.Accept);
        if (request.Body.Length > 0) message.Content = new StringContent(request.Body, new MediaTypeHeaderValue(request.ContentType));
        using var response = await _api.SendAsync(message);
        return new((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    protected override Task UntilAsync(int status, KubeRequest request) =>
        Wait.UntilAsync($"{request.Method} {request.Target} gets {status}", async () => (await SendAsync(request)).Status == status);
}
