using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>Reads the resources of one service.</summary>
/// <remarks><c>docs/profile-format.md</c> lists the members.</remarks>
internal sealed class ResourceReader
{
    internal const string AField = "a field, names joined by dots such as metadata.name or spec.volumes[].name";

    private readonly ServiceProfile _service;
    private readonly List<ProfileMistake> _mistakes;
    private readonly ResourceProfile _defaults;
    private readonly ReferenceReader _references;

    public ResourceReader(ServiceProfile service, ProfileObject? defaults, List<ProfileMistake> mistakes)
    {
        _service = service;
        _mistakes = mistakes;
        _references = new ReferenceReader(ReadTarget, mistakes);
        var any = PathTemplate.Parse("/any", out _)!;
        _defaults =
            new ResourceProfile { Name = "defaults", Collection = any, Item = any, Identity = service.Identity, Rules = service.Rules };
        if (defaults is null)
            return;
        _defaults = ReadMembers(_defaults, defaults);
        defaults.Done();
    }

    public ResourceProfile? Read(string name, ProfileObject document)
    {
        var resource = ReadMembers(_defaults with { Name = name }, document);
        var collectionText = document.Text("collection", required: true);
        var collection = collectionText is null ? null : ReadPath(document, "collection", collectionText);
        if (collection?.Variables.Contains("id") == true)
        {
            document.Mistake(document.PathOf("collection"), "a collection has no {id}; only an item has one");
            collection = null;
        }

        var item = collection is null or { EndsInMany: true }
            ? collection
            : ReadPath(document, "item", document.Text("item") ?? $"{collection.Text.TrimEnd('/')}/{{id}}");
        document.Has("item");
        document.Done();
        if (collection is null || item is null)
            return null;
        if (collection.EndsInMany) resource = resource with { HasNoItems = true };
        else CheckPaths(document, resource, collection, item);
        CheckSlashes(document, resource, collection, item);
        CheckOthers(document, resource, collection, item);
        CheckLookup(document, resource, collection);

        // Without the id that its client has chosen, a create would get another name at each other site.
        if (resource is { IdChosenBy: IdChooser.Client, Id: { } id } && resource.SiteSpecific.Contains(id))
            resource = resource with { Choosable = [.. resource.Choosable.Union([id])] };
        _references.Remember(resource);
        return OrdersProfile.AddTo(RevisionProfile.AddTo(resource)) with { Collection = collection, Item = item };
    }

    private ResourceProfile ReadMembers(ResourceProfile otherwise, ProfileObject document)
    {
        document.Text("description");
        var actions = ReadActions(document);
        var operations = ReadOperations(document);
        var kinds = OperationProfile.BasicKinds.Concat((operations ?? otherwise.Operations).Select(operation => operation.Kind)).ToArray();
        string[][]? interchangeable = document.Has("interchangeable")
            ? [.. document.Each("interchangeable", ReadVariable, "a variable of the path, such as version, or version=v1")]
            : null;
        var resource = otherwise with
        {
            Id = ReadField(document, "id") ?? otherwise.Id,
            NewId = ReadField(document, "newId") ?? otherwise.NewId,
            About = AboutProfile.Read(document) ?? otherwise.About,
            HasNoItems = document.Choice("items", otherwise.HasNoItems, ("byPath", false), ("none", true)),
            IsCreatedByPut = document.Choice("createdBy", otherwise.IsCreatedByPut, ("POST", false), ("PUT", true)),
            ReadAt = document.Text("readAt") is { } readAt ? ReadPath(document, "readAt", readAt) : otherwise.ReadAt,
            RenamedBy = ReadField(document, "renamedBy") ?? otherwise.RenamedBy,
            IdChosenBy = document.Choice("idChosenBy", otherwise.IdChosenBy, ("service", IdChooser.Service), ("client", IdChooser.Client)),
            HasUuids = document.Choice("idShape", otherwise.HasUuids, ("any", false), ("uuid", true)),
            HasLooseIds = document.Choice("idSpelling", otherwise.HasLooseIds, ("exact", false), ("loose", true)),
            NaturalKey = ReadFields(document, "naturalKey", otherwise.NaturalKey),
            SharesNames = document.Choice("names", otherwise.SharesNames, ("unique", false), ("shared", true)),
            HasUniqueNames = document.Has("names") ? document.Text("names") == "unique" : otherwise.HasUniqueNames,
            Sameness = ReadFields(document, "sameness", otherwise.Sameness),
            CreatedAt = ReadField(document, "createdAt") ?? otherwise.CreatedAt,
            Guard = ReadField(document, "guard") ?? otherwise.Guard,
            DeletionGuard = ReadField(document, "deletionGuard") ?? otherwise.DeletionGuard,
            EndsLater = document.Choice("ends", otherwise.EndsLater, ("atOnce", false), ("later", true)),
            Revision = RevisionProfile.Read(document) ?? otherwise.Revision,
            Rest = RestProfile.Read(document) ?? otherwise.Rest,
            SucceededIf = ReadMarks(document, "succeededIf", otherwise.SucceededIf),
            FailedIf = ReadMarks(document, "failedIf", otherwise.FailedIf),
            RunsIf = ReadMarks(document, "runsIf", otherwise.RunsIf),
            ExpiresIf = ReadMarks(document, "expiresIf", otherwise.ExpiresIf),
            Contains = document.Text("contains") ?? otherwise.Contains,
            Defines = document.Text("defines") ?? otherwise.Defines,
            Lookup = ReadLookup(document) ?? otherwise.Lookup,
            ListsOf = document.Text("listsOf") ?? otherwise.ListsOf,
            Instead = document.Text("instead") ?? otherwise.Instead,
            Project = ReadField(document, "project") ?? otherwise.Project,
            References = _references.Read(document) ?? otherwise.References,
            BuiltIn = document.Has("builtIn") ? document.Texts("builtIn") : otherwise.BuiltIn,
            Placement = document.Choice(
                "placed", otherwise.Placement, ("once", Placement.Once), ("each", Placement.Each), ("refused", Placement.Refused)),
            IsFoundAnywhere = document.Choice("found", otherwise.IsFoundAnywhere, ("here", false), ("anywhere", true)),
            PerSite = ReadFields(document, "perSite", otherwise.PerSite),
            Visibility = document.Choice(
                "visibility", otherwise.Visibility, ("global", Visibility.Global), ("local", Visibility.Local), ("none", Visibility.None)),
            SiteSpecific =
                [.. ReadFields(document, "siteSpecific", otherwise.SiteSpecific), .. ReadFields(document, "alsoSiteSpecific", [])],
            SiteSpecificExcept = document.Has("siteSpecificExcept")
                ? document.Each("siteSpecificExcept", FieldValue.Parse, "a field with a value, such as spec.clusterIP=None")
                : otherwise.SiteSpecificExcept,
            Fixed = ReadFields(document, "fixed", otherwise.Fixed),
            Choosable = ReadFields(document, "choosable", otherwise.Choosable),
            Preferred = ReadFields(document, "preferred", otherwise.Preferred),
            IsOfUser = document.Choice("belongsTo", otherwise.IsOfUser, ("site", false), ("user", true), ("parent", false)),
            IsOfParent = document.Has("belongsTo") ? document.Text("belongsTo") == "parent" : otherwise.IsOfParent,
            Interchangeable = interchangeable is null ? otherwise.Interchangeable : [.. interchangeable.Select(static one => one[0])],
            UsualValues = interchangeable?.Where(static one => one.Length == 2).DistinctBy(static one => one[0])
                .ToDictionary(static one => one[0], static one => one[1]) ?? otherwise.UsualValues,
            RecordedAs = document.Text("recordedAs") ?? "",
            AlsoAt = document.Each("alsoAt", static text =>
                PathTemplate.Parse(text, out _) is { IsConvention: false } path && !path.Variables.Contains("id") ? path : null,
                "a path of a collection, such as /v3/volumes"),
            Variables = VariableSource.ReadAll(document, _mistakes) ?? otherwise.Variables,
            Bookkeeping = ReadFields(document, "bookkeeping", otherwise.Bookkeeping),
            Keys = document.Has("keys") ? [.. document.Texts("keys")] : otherwise.Keys,
            EqualBy = ReadFields(document, "equalBy", otherwise.EqualBy),
            Copy = CopyReader.Read(document, otherwise.Copy, _mistakes) ?? otherwise.Copy,
            HoldsOthers = document.Choice("spreads", otherwise.HoldsOthers, ("whole", false), ("contents", true)),
            Divisible = document.Has("divisible")
                ? document.Each("divisible", ReadNumber, "a field by names alone, such as spec.replicas")
                : otherwise.Divisible,
            Indivisible = document.Has("indivisible")
                ? document.Each("indivisible", static text => ReadBodyMark(text) is { Value: not null } mark ? mark : null,
                    "a field with a value, such as spec.completionMode=Indexed")
                : otherwise.Indivisible,
            Summed = document.Has("summed")
                ? document.Each("summed", ReadNumber, "a field by names alone, such as status.replicas")
                : otherwise.Summed,
            Actions = actions ?? otherwise.Actions,
            Never = document.Has("never")
                ? document.Each("never", RequestMark.Parse,
                    "a mark such as ?dryRun=All for the query, dryRun[]=All for the body, or the name of a member of the body")
                : otherwise.Never,
            StaysHere = document.Has("staysHere")
                ? document.Each("staysHere", ReadBodyMark, "a mark in the body, such as type=private")
                : otherwise.StaysHere,
            IdsBelow = ReadIdsBelow(document) ?? otherwise.IdsBelow,
            Makes = ReadMakes(document) ?? otherwise.Makes,
            Verbatim = document.Has("verbatim")
                ? string.Join(", ", document.Each("verbatim", ReadMediaType, "a media type such as application/json, or */*"))
                : otherwise.Verbatim,
            Upload = UploadProfile.Read(document),
            Places = document.Has("places")
                ? document.Each("places", ReadPlace, "a field, a path below an item such as /locations, or a header such as Store:")
                : otherwise.Places,
            Owners = ReadField(document, "owners") ?? otherwise.Owners,
            NamedBy = ReadField(document, "namedBy"),
            ReleasedBy = ReadFields(document, "releasedBy", []),
            HookIf = ReadMarks(document, "hookIf", []),
            HandedOn = ReadFields(document, "handedOn", otherwise.HandedOn),
            Passwords = document.Has("passwords")
                ? document.Each("passwords", ReadInnerField, "a field in an object, such as server.adminPass")
                : otherwise.Passwords,
            Identity = ProfileReader.ReadIdentity(document, otherwise.Identity),
            Operations = operations ?? otherwise.Operations,
        };
        CheckResolution(document, kinds);
        return ReadForms(resource, document);
    }

    // The members that say in which forms a service shows a resource, and takes or declines its changes.
    private static ResourceProfile ReadForms(ResourceProfile otherwise, ProfileObject document) => otherwise with
    {
        ListsIf = document.Has("listsIf")
            ? document.Each("listsIf", ReadParameter, "a parameter, such as ?recurse or ?list=true")
            : otherwise.ListsIf,
        View = ResourceView.Read(document, otherwise.View),
        RefusedIf = ReadMarks(document, "refusedIf", otherwise.RefusedIf),
        Task = TaskProfile.Read(document) ?? otherwise.Task,
        Orders = OrdersProfile.Read(document),
        KeepsOrder = document.Choice("order", otherwise.KeepsOrder, ("any", false), ("kept", true)),
        ListsAllSiteFields = document.Choice("siteFields", otherwise.ListsAllSiteFields, ("guessed", false), ("listed", true)),
        Refuses = document.Object("refuses") is { } refuses ? [.. ReadRefusals(refuses)] : otherwise.Refuses,
    };

    private static IEnumerable<(RequestMark, string)> ReadRefusals(ProfileObject all)
    {
        foreach (var (name, element, path) in all.Members)
        {
            if (RequestMark.ParseAny(name) is not { } mark) all.Mistake(path, $"'{name}' is not a condition, such as ?lock or signed=true");
            else if (all.TextOf(element, path) is { } reason) yield return (mark, reason);
        }
    }

    private static RequestMark? ReadParameter(string text) => RequestMark.ParseAny(text) is { Field: null } mark ? mark : null;

    // An id with slashes takes the rest of the path, so nothing can follow it.
    private static void CheckSlashes(ProfileObject document, ResourceProfile resource, PathTemplate collection, PathTemplate item)
    {
        if (collection.EndsInMany && resource.About is null)
        {
            document.Mistake(
                document.PathOf("collection"),
                $"'{collection}' ends in a variable with slashes, which needs 'about'; for ids with slashes, end 'item' in {{id+}}");
        }

        if (collection.EndsInMany || !item.EndsInMany) return;
        if (resource.IdChosenBy != IdChooser.Client)
            document.Mistake(document.PathOf("item"), "ids with slashes need \"idChosenBy\": \"client\"");
        if (resource.Actions.Count > 0 || !resource.AlsoAt.IsEmpty || !resource.Interchangeable.IsEmpty)
            document.Mistake(document.PathOf("item"), "ids with slashes allow no 'actions', 'alsoAt' or 'interchangeable'; use 'about'");
    }

    private static ImmutableArray<FieldPath> ReadFields(ProfileObject document, string member, ImmutableArray<FieldPath> otherwise) =>
        document.Has(member) ? document.Each(member, FieldPath.Parse, AField) : otherwise;

    private static ImmutableArray<RequestMark> ReadMarks(ProfileObject document, string member, ImmutableArray<RequestMark> otherwise) =>
        document.Has(member) ? document.Each(member, ReadBodyMark, "a mark in the body, such as status.phase=Failed") : otherwise;

    private static FieldPath? ReadField(ProfileObject document, string member)
    {
        if (document.Text(member) is not { } text)
            return null;
        var field = FieldPath.Parse(text);
        if (field is null)
            document.Mistake(document.PathOf(member), $"'{text}' is not {AField}");
        return field;
    }

    private static LookupTemplate? ReadLookup(ProfileObject document)
    {
        if (document.Text("lookup") is not { } text)
            return null;
        var lookup = LookupTemplate.Parse(text, out var mistake);
        if (mistake is not null)
            document.Mistake(document.PathOf("lookup"), $"'{text}': {mistake}");
        return lookup;
    }

    private static void CheckLookup(ProfileObject document, ResourceProfile resource, PathTemplate collection)
    {
        if (resource.Lookup is not { } lookup)
            return;
        var known = resource.NaturalKey.Select(field => field.Segments[^1]).Concat(collection.Variables).ToArray();
        foreach (var variable in lookup.Variables.Where(variable => !known.Contains(variable)))
            document.Mistake(document.PathOf("lookup"), $"'{variable}' is neither a field of the natural key nor a variable of the "
                + $"collection; known are {string.Join(", ", known)}");
    }

    private static PathTemplate? ReadPath(ProfileObject document, string member, string text)
    {
        var template = PathTemplate.Parse(text, out var mistake);
        if (mistake is not null)
            document.Mistake(document.PathOf(member), $"'{text}': {mistake}");
        return template;
    }

    // What another path leaves out must not matter, or it would be the path of several.
    private static void CheckOthers(ProfileObject document, ResourceProfile resource, PathTemplate collection, PathTemplate item)
    {
        var needed = item.Variables.Intersect(collection.Variables).Except(resource.Interchangeable).Except(resource.Variables.Keys);
        foreach (var variable in resource.AlsoAt.SelectMany(path => needed.Except(path.Variables)).Distinct())
            document.Mistake(document.PathOf("alsoAt"),
                $"it lacks the variable '{variable}' of the collection '{collection}', which is not interchangeable");
        foreach (var below in resource.IdsBelow)
        {
            if (resource.References.Any(reference => reference.Service == below.Service && reference.Resource == below.Resource)) continue;
            document.Mistake(
                document.PathOf("idsBelow"),
                $"'{below.Path}' is followed by the id of a {below.Service}/{below.Resource}, to which none of 'references' refers");
        }

        foreach (var field in resource.HandedOn.Except(resource.Sameness))
            document.Mistake(document.PathOf("handedOn"), $"'{field.Text}' must also be a field of 'sameness'");
    }

    private static void CheckPaths(ProfileObject document, ResourceProfile resource, PathTemplate collection, PathTemplate item)
    {
        if (item.Variables.IsEmpty || item.Variables[^1] != "id" || item.Segments[^1] != PathTemplate.VariableSegment)
        {
            document.Mistake(document.PathOf("item"), $"'{item}' does not end in /{{id}}");
            return;
        }

        foreach (var variable in item.Variables[..^1].Except(collection.Variables).Except(resource.Variables.Keys))
        {
            document.Mistake(
                document.PathOf("item"),
                $"'{item}' has the variable '{variable}', which neither the collection '{collection}' nor 'variables' gives");
        }

        if (resource.ReadAt is { } readAt && (readAt.ManyAt >= 0 || !readAt.Variables.ToHashSet().SetEquals(item.Variables)))
            document.Mistake(document.PathOf("readAt"), $"'{readAt}' does not have the same variables as the item '{item}'");
        foreach (var variable in resource.Variables.Keys.Except(item.Variables[..^1]))
            document.Mistake(document.PathOf("variables"), $"'{variable}' is not a variable of the item '{item}'");
    }

    private (string Service, string Resource) ReadTarget(string target) =>
        target.IndexOf('/', StringComparison.Ordinal) is > 0 and var slash
            ? (target[..slash], target[(slash + 1)..])
            : (_service.Name, target);

    private static string[]? ReadVariable(string text) =>
        text.Split('=') is { Length: <= 2 } parts && parts.All(static part => part.Length > 0 && part.All(char.IsAsciiLetterOrDigit))
            ? parts
            : null;

    private static string? ReadMediaType(string text) =>
        text.Contains('/', StringComparison.Ordinal) && text.All(static c => c is > ' ' and <= '~' and not ',') ? text : null;

    private static string? ReadPlace(string text) =>
        (text.StartsWith('/') ? PathTemplate.Parse(text, out _) is { Variables.IsEmpty: true }
            : text.EndsWith(':') ? text.Length > 1 && text[..^1].All(static c => char.IsAsciiLetterOrDigit(c) || c == '-')
            : FieldPath.Parse(text) is not null) ? text.TrimEnd('/') : null;

    private static RequestMark? ReadBodyMark(string text) => RequestMark.Parse(text) is { Field: not null } mark ? mark : null;

    private static FieldPath? ReadNumber(string text) =>
        FieldPath.Parse(text) is { } field && text.All(static c => c is '.' or '_' or '-' || char.IsAsciiLetterOrDigit(c)) ? field : null;

    private static FieldPath? ReadInnerField(string text) =>
        FieldPath.Parse(text) is { Segments.Length: > 1 } field && !field.Segments.Contains(FieldPath.Each) ? field : null;

    private ImmutableArray<IdBelow>? ReadIdsBelow(ProfileObject document)
    {
        if (document.Object("idsBelow") is not { } all)
            return null;
        var below = new List<IdBelow>();
        foreach (var (name, _, path) in all.Members)
        {
            if (PathTemplate.Parse(name, out _) is not { Variables.IsEmpty: true })
                all.Mistake(path, $"'{name}' is not a path below an item, such as /members");
            foreach (var target in all.Texts(name))
            {
                var (service, resource) = ReadTarget(target);
                below.Add(new IdBelow(name.TrimEnd('/'), service, resource));
            }
        }

        return [.. below];
    }

    private ImmutableArray<MadeKind>? ReadMakes(ProfileObject document)
    {
        if (document.Object("makes") is not { } all)
            return null;
        var made = new List<MadeKind>();
        foreach (var (name, _, path) in all.Members)
        {
            if (name != RequestOperation.Create && PathTemplate.Parse(name, out _) is not { Variables.IsEmpty: true })
                all.Mistake(path, $"'{name}' is neither create nor a path below an item, such as /os-interface");
            foreach (var (service, resource) in all.Texts(name).Select(ReadTarget))
            {
                if (service == _service.Name)
                    all.Mistake(path, $"'{resource}' belong to the same service; name resources of other services, such as neutron/ports");
                made.Add(new MadeKind(name.TrimEnd('/'), service, resource));
            }
        }

        all.Done();
        return [.. made];
    }

    private static Dictionary<string, ActionRule>? ReadActions(ProfileObject document)
    {
        if (document.Object("actions") is not { } all)
            return null;
        var actions = new Dictionary<string, ActionRule>();
        foreach (var (name, element, path) in all.Members)
        {
            if (PathTemplate.Parse(name, out _) is not { Variables.IsEmpty: true })
                all.Mistake(path, $"'{name}' is not a path below an item, such as /file");
            else if (all.TextOf(element, path) is { } rule)
                actions[name.TrimEnd('/')] = all.ChoiceOf(rule, path, ActionRule.Never, ("operation", ActionRule.Operation),
                    ("never", ActionRule.Never), ("local", ActionRule.Local), ("asItem", ActionRule.AsItem));
        }

        return actions;
    }

    private ImmutableArray<OperationProfile>? ReadOperations(ProfileObject document)
    {
        if (document.Object("operations") is not { } all)
            return null;
        var operations = ImmutableArray.CreateBuilder<OperationProfile>();
        foreach (var (name, element, path) in all.Members)
        {
            var operation = new ProfileObject(element, path, _mistakes);
            var method = operation.Text("method", required: true) ?? "";
            if (method.Length > 0 && !method.All(char.IsAsciiLetterUpper))
                operation.Mistake(operation.PathOf("method"), $"'{method}' is not a method in capital letters, such as PATCH");
            var action = operation.Text("action") ?? "";
            if (action.Length > 0 && PathTemplate.Parse(action, out _) is not { Variables.IsEmpty: true })
                operation.Mistake(operation.PathOf("action"), $"'{action}' is not a path below an item, such as /file");
            var elsewhere = operation.Text("elsewhere") ?? "";
            if (elsewhere.Length > 0 && RequestMark.Parse(elsewhere) is not { Field: null })
                operation.Mistake(operation.PathOf("elsewhere"), $"'{elsewhere}' is not a parameter with a value, such as ?force=true");
            operations.Add(new OperationProfile(
                name, method, action.TrimEnd('/'),
                [.. operation.Texts("contentType").Select(type => type.ToLowerInvariant())], operation.Flag("idempotent"))
            {
                Creates = operation.Flag("creates"),
                Keeps = operation.Flag("keeps"),
                Sets = operation.Text("sets") ?? "",
                Elsewhere = elsewhere.TrimStart('?'),
            });
            operation.Done();
        }

        return operations.ToImmutable();
    }

    // The member 'resolution' has no effect. Profiles may still have it, and its mistakes are reported like any others.
    private void CheckResolution(ProfileObject document, string[] kinds)
    {
        if (document.Object("resolution") is not { } rows)
            return;
        foreach (var (first, element, rowPath) in rows.Members)
        {
            var row = new ProfileObject(element, rowPath, _mistakes);
            CheckKind(rows, first, rowPath, kinds);
            foreach (var (second, value, path) in row.Members)
            {
                CheckKind(row, second, path, kinds);
                if (row.TextOf(value, path) is { } text)
                    row.CheckChoice(text, path, "both", "first", "second", "inOrder", "reverse");
            }
        }
    }

    private static void CheckKind(ProfileObject document, string kind, string path, string[] kinds)
    {
        if (!kinds.Contains(kind))
            document.Mistake(
                path, $"'{kind}' is not a kind of operation; known are {string.Join(", ", kinds)}{Proto.NearestName.Hint(kind, kinds)}");
    }
}
