using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>The <c>labelSelector</c> and <c>fieldSelector</c> of a request: equality, inequality and, for labels, presence.</summary>
internal sealed class Selector(KubeRequest request)
{
    private static readonly Regex Term = new(@"^(?<not>!)?(?<key>[\w./-]+)((?<operator>!=|==?)(?<value>[\w.-]*))?$");

    private readonly Match[] _labels = TermsOf(request.Query("labelSelector"));
    private readonly Match[] _fields = TermsOf(request.Query("fieldSelector"));

    public bool IsEmpty => _labels.Length + _fields.Length == 0;

    public bool Matches(JsonObject item) =>
        _labels.All(term => Holds(term, item["metadata"]!["labels"]?[term.Groups["key"].Value]))
        && _fields.All(term => Holds(term, term.Groups["key"].Value.Split('.').Aggregate((JsonNode?)item, (at, name) => at?[name])));

    private static bool Holds(Match term, JsonNode? value) => term.Groups["operator"].Value switch
    {
        "" => value is null == term.Groups["not"].Success,
        "!=" => (string?)value != term.Groups["value"].Value,
        _ => (string?)value == term.Groups["value"].Value,
    };

    private static Match[] TermsOf(string selector)
    {
        Match[] terms = [.. selector.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(term => Term.Match(term))];
        return terms.All(term => term.Success) ? terms : throw new NotSupportedException($"the fake cannot select by '{selector}'");
    }
}
