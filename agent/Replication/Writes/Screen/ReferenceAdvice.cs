using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Replication.Writes.Screen;

/// <summary>Writes the profile lines by which a field of a request is translated. They suffice for a first profile.</summary>
internal static class ReferenceAdvice
{
    /// <param name="operation">The request.</param>
    /// <param name="field">The field with the id.</param>
    /// <param name="collection">The collection of the resource that the id names.</param>
    /// <param name="referred">That resource's kind.</param>
    public static string For(DecodedOperation operation, string field, string collection, ResourceProfile? referred)
    {
        var (own, slash) = (operation.ResourceProfile!, operation.Path.EndsWith('/') ? "/" : "");
        var isDescribed = referred is { Collection.IsConvention: false };
        var name = isDescribed ? referred!.Name : IdNames.WithoutSuffix(collection[(collection.LastIndexOf('/') + 1)..]);
        var kind = own.Collection.IsConvention ? $"the kind with {PathsOf(operation.Replicant.Collection, slash)}" : own.Name;
        if (field.StartsWith($"{FieldPath.Each}.", StringComparison.Ordinal)) field = field[3..];
        var advice =
            $"In a profile, give {kind} \"references\": {{\"{field}\": {{\"resource\": \"{name}\", \"dependency\": \"reliance\"}}}}";
        if (!isDescribed) advice += $", and add the kind \"{name}\": {{{PathsOf(collection, slash)}}}";
        return operation.Profile.Resources.Values.All(static one => one.Collection.IsConvention)
            ? $"{advice}. Keep all other paths with the kind \"resources\": {{\"collection\": \"/{{path+}}\"}}"
            : advice;
    }

    // The members of a kind, for a collection whose parents have meta-ids.
    private static string PathsOf(string collection, string slash)
    {
        var (segments, suffix) = (collection.Split('/'), IdNames.SuffixOf(collection));
        var ending = suffix.Length > 0 ? suffix : slash;
        var path = string.Join(
            '/', segments.Select(static (one, at) => IdShape.Of(one) == IdKind.Name ? IdNames.WithoutSuffix(one) : $"{{parent{at}}}"));
        return $"\"collection\": \"{path}{ending}\"" + (ending.Length == 0 ? "" : $", \"item\": \"{path}/{{id}}{ending}\"");
    }
}
