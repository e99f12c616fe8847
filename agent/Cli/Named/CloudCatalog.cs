using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;

namespace Cheops.Agent.Cli.Named;

/// <summary>Where a cloud's catalog says that a service is.</summary>
/// <param name="Type">The service's type, such as <c>image</c>.</param>
/// <param name="Region">The region.</param>
/// <param name="Interface">For whom: <c>public</c>, <c>internal</c> or <c>admin</c>.</param>
/// <param name="Url">The address.</param>
/// <param name="Id">The entry's id.</param>
internal sealed record CatalogEntry(string Type, string Region, string Interface, string Url, string Id);

/// <summary>
/// Reads a cloud's catalog by the <c>openstack</c> command, which signs in as the cloud's settings say, whatever way that is.
/// </summary>
internal static class CloudCatalog
{
    // They would choose another region, or cloud, than the one that is asked for.
    private static readonly string[] Choosing = ["OS_CLOUD", "OS_REGION_NAME"];

    /// <summary>Asks.</summary>
    /// <param name="environment">The user's environment.</param>
    /// <param name="file">The clouds.yaml.</param>
    /// <param name="cloud">The cloud in it.</param>
    /// <exception cref="IOException">There was no answer; the client has said why.</exception>
    public static ImmutableArray<CatalogEntry> Ask(IReadOnlyDictionary<string, string> environment, string file, string cloud)
    {
        var start = new ProcessStartInfo(
            "openstack", ["--os-cloud", cloud, "catalog", "list", "-f", "json"])
        { RedirectStandardOutput = true };
        start.Environment.Clear();
        foreach (var (name, value) in environment.Where(one => !Choosing.Contains(one.Key))) start.Environment[name] = value;
        start.Environment["OS_CLIENT_CONFIG_FILE"] = file;
        try
        {
            using var process = Process.Start(start)!;
            var answer = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            return process.ExitCode == 0
                ? Read(answer)
                : throw new IOException($"the openstack command did not get the catalog of the cloud '{cloud}'");
        }
        catch (Win32Exception e)
        {
            throw new IOException(
                $"the openstack command is needed to read the cloud's catalog: {e.Message}; install python-openstackclient", e);
        }
    }

    /// <summary>Reads what the command prints.</summary>
    /// <exception cref="IOException">It is something else.</exception>
    internal static ImmutableArray<CatalogEntry> Read(string answer)
    {
        try
        {
            using var document = JsonDocument.Parse(answer);
            return
            [
                .. from service in document.RootElement.EnumerateArray()
                   from endpoint in service.GetProperty("Endpoints").EnumerateArray()
                   select new CatalogEntry(Text(service, "Type"), Text(endpoint, "region"), Text(endpoint, "interface"),
                       Text(endpoint, "url"), Text(endpoint, "id")),
            ];
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new IOException("the openstack command printed no catalog in JSON; version 4 or newer is needed", e);
        }
    }

    private static string Text(JsonElement element, string member) => element.GetProperty(member).GetString() ?? "";
}
