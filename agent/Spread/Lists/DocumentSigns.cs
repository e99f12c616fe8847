using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Lists;

/// <summary>Warns of responses that are joined as lists, although they may be documents of which each site has its own.</summary>
/// <param name="joined">The sites' responses; at least two.</param>
internal sealed class DocumentSigns(PlannedRequest request, ListSurvey[] joined, ListQuestions asking)
{
    private const int MembersNamedMax = 5;

    private readonly string _path = Encoding.ASCII.GetString(request.Exchange.Path);
    private readonly bool _isCollection = request.Profile.KindOf(request.Exchange.ResourcePath) == ReadKind.List;

    private ListProfile Lists => request.Profile.Lists;

    private string Name => joined[0].Name;

    private bool IsDescribed => _isCollection || !Lists.Elements.IsEmpty || Lists.Next is not null;

    // What is posted there is no element, so it may be all of them.
    private bool HasNoItems => _isCollection && asking.Resource is { HasNoItems: true };

    private string AsDocument => AdviceFor(_path);

    private string AsList => $"If it is a list, add \"collection\": \"{_path}\" to the profile's resources";

    /// <summary>What a person does about a path whose responses must not be joined.</summary>
    public static string AdviceFor(string path) => $"Name one site in the scope, or put \"ofEverySite\": [\"{path}\"] into a profile";

    /// <summary>The warning; null for none.</summary>
    public async Task<string?> WarningAsync()
    {
        if (IsDescribed && !HasNoItems) return null;
        return OfMembers() ?? OfAnswers() ?? (IsDescribed ? null : OfUnreadMembers() ?? OfOtherParts() ?? await OfParentAsync());
    }

    private string? OfMembers()
    {
        if (Name.Length == 0 || !Array.TrueForAll(joined, static survey => survey.IsComplete)) return null;
        var members = FrameDifferences.Of(joined, Lists);
        members.RemoveAll(member => IsDescribed ? !IsRevision(member) : joined.Any(survey => survey.OtherArrays.ContainsKey(member)));
        if (members.Count == 0) return null;
        var named = string.Join(", ", members.Take(MembersNamedMax).Select(static member => $"'{member}'"));
        var line = members.Count <= MembersNamedMax && members.TrueForAll(static member => FieldPath.Parse(member) is not null)
            ? $"\"ofOneSite\": [{named.Replace('\'', '"')}]" : $"\"elements\": \"{Name}\"";
        if (members.Count > MembersNamedMax) named += " and more";
        return $"'{Name}' is joined, but the sites' responses also differ in {named}. "
            + $"Do not save this as one document. {AsDocument}. If it is a list, put \"lists\": {{{line}}} there";
    }

    private bool IsRevision(string member) =>
        FrameWriter.IsRevision(member) || asking.Resource?.Revision?.Fields.Any(field => field.Text == member) == true;

    private string? OfUnreadMembers() => Name.Length == 0 || Array.TrueForAll(joined, static survey => survey.IsComplete) ? null
        : $"'{Name}' is joined, but is too long to compare the members after it. Do not save this as one document. {AsDocument}. {AsList}";

    // A batch of queries has one answer for each, and its client finds them by their places.
    private string? OfAnswers()
    {
        if (joined.Any(survey => survey.Count != joined[0].Count || survey is not { IsComplete: true, Count: > 0, FirstId: null }))
            return null;
        var firsts = joined.Select(static survey => JsonTree.TryParse(survey.FirstElement) as JsonObject ?? []).ToArray();
        if (firsts.Any(static first => ElementKeys.Addresses.Any(first.ContainsKey))) return null;
        var isQuery = request.Exchange.Target.Length > _path.Length && joined[0].Count == 1 && !_path.TrimEnd('/').EndsWith('s');
        return firsts.All(IsNumberedFromZero) || (isQuery && firsts.Any(HasList))
            ? $"each site's answer is an element of this list, and a client may read only the first. {AsDocument}"
            : null;
    }

    private static bool IsNumberedFromZero(JsonObject element) =>
        element.Any(static member => MemberNames.IsOfPosition(member.Key) && JsonTree.NumberIn(member.Value) == 0);

    private static bool HasList(JsonObject element) =>
        element.Any(static member => member.Value is JsonArray and [JsonObject or JsonArray, ..]);

    // Settings have several arrays, and nothing singles out the first.
    private string? OfOtherParts() =>
        joined.All(static survey => survey is { OtherArrays.Count: > 0, FirstId: null, HasCells: false }) && !asking.IsLikely(Name)
        && joined.Any(survey => !survey.IsSameAs(joined[0]))
            ? $"'{Name}' is joined, but may be a part of one document. Do not save it. {AsDocument}. {AsList}"
            : null;

    // Some services give each member of a document a path.
    private async Task<string?> OfParentAsync()
    {
        var path = _path.TrimEnd('/');
        var slash = path.LastIndexOf('/');
        if (Name.Length > 0 || slash < 1 || joined.Any(static survey => survey.FirstId is not null)) return null;
        if (joined.All(static survey => survey.Count == 0) || joined.All(survey => survey.HasOnlyNames && survey.IsSameAs(joined[0])))
            return null;
        var (largest, last) = (joined.MaxBy(static survey => survey.Count)!, ListSigns.Plain(path[slash..]));
        var parent = JsonTree.TryParse((await asking.ReadAsync(largest.Place.Site, path[..slash])).Span) as JsonObject ?? [];
        return parent.Any(member => ListSigns.Plain(member.Key) == last && member.Value is JsonArray part && part.Count == largest.Count)
            ? $"this list is joined, but at each site it is a part of the document {path[..slash]}. Do not save it, or rely on its "
                + $"positions. {AsDocument}. {AsList}"
            : null;
    }
}
