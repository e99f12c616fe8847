using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Watches;

/// <summary>
/// A client that keeps a copy of what there is, as client-go's reflector does (its <c>tools/cache/reflector.go</c>): it lists, watches from
/// the version of the list, and begins anew when it is told that this is too old.
/// </summary>
/// <param name="askAsync">Asks for a query, with all sites as the scope.</param>
internal sealed class Informer(Func<string, Task<Asked>> askAsync)
{
    private string _version = "";
    private bool _isTooOld;
    private bool _isListed;

    /// <summary>What it has: versions by names.</summary>
    public Dictionary<string, string> Store { get; } = [];

    /// <summary>What it was made to believe is gone.</summary>
    public List<string> Gone { get; } = [];

    /// <summary>Lists, or watches for a second.</summary>
    public async Task StepAsync()
    {
        if (_isListed) await WatchAsync();
        else await ListAsync();
    }

    private async Task ListAsync()
    {
        var answer = await askAsync($"?resourceVersion={(_isTooOld ? "" : _version.Length == 0 ? "0" : _version)}");
        var status = answer.FirstLine.Split(' ')[1];
        _isTooOld |= status == "410";
        if (status != "200") return;
        var list = JsonNode.Parse(answer.Content)!;
        var found = list["items"]!.AsArray()
            .ToDictionary(one => (string)one!["metadata"]!["name"]!, one => (string)one!["metadata"]!["resourceVersion"]!);
        foreach (var name in Store.Keys.Except(found.Keys).ToArray()) Remove(name);
        foreach (var (name, version) in found) Store[name] = version;
        (_version, _isListed, _isTooOld) = ((string)list["metadata"]!["resourceVersion"]!, true, false);
    }

    private async Task WatchAsync()
    {
        var answer = await askAsync($"?watch=true&allowWatchBookmarks=true&timeoutSeconds=1&resourceVersion={_version}");
        if (answer.FirstLine.Split(' ')[1] != "200")
        {
            _isListed = false;
            return;
        }

        foreach (var told in answer.Content.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!))
        {
            var (type, metadata) = ((string)told["type"]!, told["object"]!["metadata"]!);
            if (type == "ERROR")
            {
                _isListed = false;
                return;
            }

            _version = (string)metadata["resourceVersion"]!;
            if (type == "DELETED") Remove((string)metadata["name"]!);
            else if (type != "BOOKMARK") Store[(string)metadata["name"]!] = _version;
        }
    }

    private void Remove(string name)
    {
        if (Store.Remove(name)) Gone.Add(name);
    }
}
