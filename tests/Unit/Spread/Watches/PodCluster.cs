using System.Globalization;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Watches;

/// <summary>An API server with pods. It ends each watch at once, after what has changed so far, so that it is asked again and again.</summary>
internal sealed class PodCluster(long version)
{
    public const string Pods = "/api/v1/namespaces/n/pods";

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, string> _pods = new(StringComparer.Ordinal);
    private readonly List<(long Version, string Event)> _events = [];
    private long _forgotten;

    public int Watched { get; private set; }

    /// <summary>What it has.</summary>
    public string[] Names
    {
        get
        {
            lock (_gate) return [.. _pods.Keys];
        }
    }

    /// <summary>Whether its lists have kind and version after their elements, as those of custom resources do.</summary>
    public bool IsCustom { get; set; }

    public void Forget() => _forgotten = version + 1;

    public void Change(string type, string name)
    {
        lock (_gate)
        {
            version++;
            var pod = $$$"""{"kind":"Pod","apiVersion":"v1","metadata":{"name":"{{{name}}}","namespace":"n","resourceVersion":"{{{version}}}"}}""";
            if (type == "DELETED") _pods.Remove(name);
            else _pods[name] = pod;
            _events.Add((version, $$"""{"type":"{{type}}","object":{{pod}}}""" + "\n"));
        }
    }

    public string Answer(Asked asked)
    {
        lock (_gate) return SimulatedSites.Answer(200, BodyFor(asked.FirstLine.Split(' ')[1]), "Content-Type: application/json\r\n");
    }

    private string BodyFor(string target)
    {
        if (target.Split("&resourceVersion=") is [_, var after])
        {
            var from = long.Parse(after, CultureInfo.InvariantCulture);
            Watched++;
            return from < _forgotten ? """{"type":"ERROR","object":{"kind":"Status","code":410,"metadata":{}}}""" : string.Concat(_events.Where(one => one.Version > from).Select(one => one.Event));
        }

        var name = target.Split('?')[0][(Pods.Length - 1)..].TrimStart('s', '/');
        var head = $$""" "kind":"PodList","apiVersion":"v1","metadata":{"resourceVersion":"{{version}}"}""".Trim();
        var items = $"\"items\":[{string.Join(',', _pods.Values)}]";
        return name.Length > 0 ? _pods[name] : IsCustom ? $"{{{items},{head}}}" : $"{{{head},{items}}}";
    }
}
