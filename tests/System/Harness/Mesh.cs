namespace Cheops.Tests.System.Harness;

/// <summary>Several sites, each linked with each other.</summary>
internal sealed class Mesh : IAsyncDisposable
{
    private Mesh(IReadOnlyList<Site> sites) => Sites = sites;

    public IReadOnlyList<Site> Sites { get; }

    /// <summary>Sites are counted from 1, as their names are.</summary>
    public Site this[int number] => Sites[number - 1];

    /// <summary>Sites that a test starts and links itself.</summary>
    public static Mesh Of(IReadOnlyList<Site> sites) => new(sites);

    /// <summary>Starts agents at addresses of their own and waits until each sees all others up.</summary>
    /// <param name="count">How many sites.</param>
    /// <param name="setUp">What is set at each before it starts.</param>
    /// <param name="late">How many of them, the last ones, are started by the test.</param>
    public static async Task<Mesh> StartAsync(int count, Action<Site> setUp, int late = 0)
    {
        var sites = Enumerable.Range(1, count).Select(number => new Site($"Site{number}", Places.NewAddress())).ToArray();
        foreach (var site in sites) setUp(site);
        return await StartAsync(sites, late);
    }

    public static async Task<Mesh> StartAsync(IReadOnlyList<Site> sites, int late = 0)
    {
        Link(sites);
        var mesh = new Mesh(sites);
        try
        {
            var first = sites.Take(sites.Count - late).ToArray();
            await Task.WhenAll(first.Select(site => site.StartAsync()));
            await LinkedAsync(first);
            return mesh;
        }
        catch (Exception e)
        {
            var logs = mesh.Logs();
            await mesh.DisposeAsync();
            throw new InvalidOperationException($"{e.Message}\n{logs}", e);
        }
    }

    /// <summary>Makes every site a peer of every other.</summary>
    public static void Link(IReadOnlyList<Site> sites)
    {
        foreach (var site in sites)
        {
            site.Settings["CHEOPS_MESH_LISTEN"] = site.MeshAddress;
            site.Settings["CHEOPS_PEERS"] = string.Join(
                ',', sites.Where(other => other != site).Select(other => $"{other.Name}@{other.MeshAddress}"));
        }
    }

    /// <summary>Waits until every site sees every other up.</summary>
    public Task LinkedAsync() => LinkedAsync(Sites);

    private static Task LinkedAsync(IReadOnlyList<Site> sites) => Task.WhenAll(
        from site in sites from other in sites where other != site select site.SeesAsync(other.Name, "up"));

    public string Logs() => string.Join("\n", Sites.Select(site => $"==== {site.Name}\n{site.Log}"));

    public async ValueTask DisposeAsync()
    {
        foreach (var site in Sites) await site.DisposeAsync();
    }
}
