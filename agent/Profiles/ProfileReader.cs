using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Profiles;

/// <summary>Reads a profile's JSON document whole (docs/profile-format.md), with all its mistakes at once.</summary>
/// <remarks>
/// <code>
/// profile  = { "profile": name, "description"?: text, "defaults"?: service, "services": { name: service, … } }
/// service  = { "description"?, "propagate"?: [field], "correlate"?: { "send"?: { field: format }, "match"?: [field],
///              "learn"?: [field], "keep"?: duration }, "ambiguous"?: refuse | local,
///              "identity"?: passCredential | frontProxy | serviceCredential, "errors"?: problem | application, "siteTokens"?: [scheme],
///              "trial"?: { "query": mark, "openApi": path, "unless"?: [text] }, "operators"?: [group], "ownUsers"?: [text], "version"?: {
///              "path": path, "field": field }, "lists"?: lists, "siteField"?: field, "ofEverySite"?: [path], "governs"?: [path],
///              "credentials"?: [path], "cascades"?: anywhere | references, "defaults"?: resource, "resources"?: { name: resource, … } }
/// </code>
/// What a <c>defaults</c> says holds for every service (or resource) beside it that does not say otherwise.
/// <see cref="ResourceReader"/> has the members of a resource, <see cref="ListReader"/> those of <c>lists</c>.
/// </remarks>
public sealed class ProfileReader
{
    private readonly List<ProfileMistake> _mistakes = [];

    private readonly ApplicationCatalog _applications;

    private ProfileReader(ApplicationCatalog applications) => _applications = applications;

    /// <summary>Reads a document. Exactly one of the two results is set.</summary>
    /// <param name="json">
    /// The document's bytes, in any encoding that <see cref="WrittenText"/> knows; comments and trailing commas are passed over.
    /// </param>
    /// <param name="applications">The applications from which the profile chooses its code.</param>
    /// <param name="profile">The profile; null when there is any mistake.</param>
    /// <param name="mistakes">Every mistake, at most <c>ProfileObject.ProfileMistakeCountMax</c>; empty when there is none.</param>
    public static bool TryRead(
        ReadOnlyMemory<byte> json, ApplicationCatalog applications, [NotNullWhen(true)] out Profile? profile,
        out ImmutableArray<ProfileMistake> mistakes)
    {
        var reader = new ProfileReader(applications);
        profile = reader.Read(json);
        mistakes = [.. reader._mistakes];
        if (!mistakes.IsEmpty)
            profile = null;
        return profile is not null;
    }

    private Profile? Read(ReadOnlyMemory<byte> json)
    {
        if (json.Length > Bounds.ProfileSizeMax)
        {
            _mistakes.Add(new ProfileMistake("$", $"the document is too large; at most {Bounds.ProfileSizeMax} bytes are read"));
            return null;
        }

        json = WrittenText.ToUtf8(json);
        if (WrittenText.FirstUnreadableLine(json.Span) is > 0 and var line)
        {
            _mistakes.Add(new ProfileMistake("$", $"line {line} is not UTF-8; save the file as UTF-8"));
            return null;
        }

        try
        {
            using var document = JsonDocument.Parse(
                json, new JsonDocumentOptions { MaxDepth = 16, CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
            return ReadProfile(new ProfileObject(document.RootElement, "$", _mistakes));
        }
        catch (JsonException e)
        {
            var place = string.Create(CultureInfo.InvariantCulture, $"line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}");
            _mistakes.Add(new ProfileMistake("$", $"not JSON at {place}: {e.Message.Split(" LineNumber:")[0]}"));
            return null;
        }
        catch (InvalidOperationException)
        {
            // A member's name that holds half of an escaped surrogate pair.
            _mistakes.Add(new ProfileMistake("$", "a member's name is not Unicode text"));
            return null;
        }
    }

    private Profile ReadProfile(ProfileObject document)
    {
        var name = document.Text("profile", required: true) ?? "";
        if (name.Length > 0 && !ScopeParser.IsName(name))
            document.Mistake("$.profile",
                $"'{name}' is not a name (a letter, then letters, digits, '_', '.' or '-', at most {Bounds.SiteNameLengthMax})");
        document.Text("description");
        var defaults = new ServiceProfile { Name = "", Rules = _applications.RulesFor(name) };
        if (document.Object("defaults") is { } given) defaults = ReadService("defaults", given, defaults, isDefaults: true);
        if (!document.Has("services"))
            document.Mistake("$", "'services' is missing");
        var services = new Dictionary<string, ServiceProfile>();
        foreach (var (service, element, path) in document.Object("services")?.Members ?? [])
        {
            if (service != Profile.AnyService && !ScopeParser.IsName(service))
                document.Mistake(path, $"'{service}' is not the name of a service, nor '*'");
            services[service] = ReadService(service, new ProfileObject(element, path, _mistakes), defaults, isDefaults: false);
        }

        document.Done();
        CheckReferences(services);
        return new Profile(name, services.ToFrozenDictionary());
    }

    private ServiceProfile ReadService(string name, ProfileObject document, ServiceProfile defaults, bool isDefaults)
    {
        document.Text("description");
        var service = new ServiceProfile
        {
            Name = name,
            Rules = defaults.Rules,
            Correlation = CorrelationReader.Read(document, defaults.Correlation),
            Ambiguous = document.Choice("ambiguous", defaults.Ambiguous, ("refuse", AmbiguityRule.Refuse), ("local", AmbiguityRule.Local)),
            Identity = ReadIdentity(document, defaults.Identity),
            Cascades = document.Choice(
                "cascades", defaults.Cascades, ("anywhere", CascadeRule.Anywhere), ("references", CascadeRule.References)),
            Errors = document.Choice("errors", defaults.Errors, _applications.ErrorFormats.AsSpan()),
            SiteTokens = document.Has("siteTokens") ? document.Texts("siteTokens") : defaults.SiteTokens,
            Tenants = document.Has("tenants") ? document.Texts("tenants") : defaults.Tenants,
            Trial = TrialProfile.Read(document) ?? defaults.Trial,
            Apply = ApplyProfile.Read(document) ?? defaults.Apply,
            Operators = document.Has("operators") ? document.Texts("operators") : defaults.Operators,
            OwnUsers = document.Has("ownUsers") ? document.Texts("ownUsers") : defaults.OwnUsers,
            OfSite = document.Has("ofSite") ? document.Each("ofSite", static text => text.Length > 1 ? text
                : null, "a user name, or a prefix of user names followed by *") : defaults.OfSite,
            Version = ReadVersion(document) ?? defaults.Version,
            Discovery = DiscoveryProfile.Read(document) ?? defaults.Discovery,
            Lists = ListReader.Read(document, defaults.Lists, _applications) with { Ids = defaults.Rules.Fields.Ids },
            SiteField = document.Each("siteField", FieldPath.Parse, ResourceReader.AField).FirstOrDefault() ?? defaults.SiteField,
            Governs = document.Has("governs")
                ? document.Each("governs", SitePath.Parse, "a path such as /apis/{group}, or /apis/example.org/* with all below it")
                : defaults.Governs,
            Credentials = document.Has("credentials")
                ? document.Each("credentials", SitePath.Parse, "a path such as /v1/users/{user}/key, or /v1/tokens/* with all below it")
                : defaults.Credentials,
            OfEverySite = document.Has("ofEverySite")
                ? document.Each("ofEverySite", SitePath.Parse, "a path such as /apis/{group}, or /openapi/* with all below it")
                : defaults.OfEverySite,
        };
        service = WithStandIns(service, document, defaults);
        if (!isDefaults && service is { Identity: IdentityRule.FrontProxy, FrontProxy: null })
            document.Mistake(document.PathOf("identity"), "frontProxy is not supported for the application that this profile names");
        if (!isDefaults)
            service = ReadResources(service, document);
        UploadProfile.Check(service, document);
        document.Done();
        return service;
    }

    private static ServiceProfile WithStandIns(ServiceProfile service, ProfileObject document, ServiceProfile defaults)
    {
        service = service with
        {
            Confidential = document.Has("confidential")
                ? document.Each("confidential", SitePath.Parse, "a path such as /v1/notes/{id}, or /v1/notes/* with all below it")
                : defaults.Confidential,
            UnsafeReads = UnsafeReads.Read(document) ?? defaults.UnsafeReads,
            Grpc = GrpcProfile.Read(document) ?? defaults.Grpc,
        };
        var whoami = WhoamiProfile.Read(document);
        if (service.Identity != IdentityRule.FrontProxy) return service with { Whoami = whoami ?? defaults.Whoami };
        if (whoami is not null) document.Mistake(document.PathOf("whoami"), "with the identity frontProxy, the agent asserts users itself");
        return service;
    }

    private ServiceProfile ReadResources(ServiceProfile service, ProfileObject document)
    {
        var reader = new ResourceReader(service, document.Object("defaults"), _mistakes);
        var resources = new Dictionary<string, ResourceProfile>();
        var places = new Dictionary<string, string>();
        foreach (var (name, element, path) in document.Object("resources")?.Members ?? [])
        {
            if (reader.Read(name, new ProfileObject(element, path, _mistakes)) is { } resource)
                (resources[name], places[name]) = (resource, path);
        }

        var paths = new PathMatcher();
        foreach (var (name, path) in places)
        {
            // A list's elements have the ids of their own kind.
            if (resources[name] is { Id: null, ListsOf: { } listed } list && resources.GetValueOrDefault(listed) is { Id: { } id })
                resources[name] = list with { Id = id };
            var resource = resources[name];
            if (paths.Add(resource) is { } other)
                document.Mistake(path, $"has the same path as the resource '{other.Name}'");
        }

        foreach (var resource in resources.Values.Where(resource => resource.About is not null))
        {
            var item = resource.About!.Item;
            if (paths.Match(Encoding.UTF8.GetBytes(item.Text)).Kind != PathKind.Item)
                document.Mistake($"{document.PathOf("resources")}.{resource.Name}.about.item", $"'{item}' is not the item of any resource");
            service = service with { HasAbout = true };
        }

        var referred = resources.Values.SelectMany(resource => resource.References).Select(reference => reference.Service).Distinct();
        return service with
        {
            Resources = resources.ToFrozenDictionary(),
            Paths = paths,
            RefersTo = [.. referred.Where(other => other != service.Name)],
            Containers = [.. resources.Values.Where(static resource => resource.IsContainer)],
            HasPlacements = resources.Values.Any(static resource => resource.Placement != Placement.Once),
        };
    }

    private static VersionSource? ReadVersion(ProfileObject document)
    {
        if (document.Object("version") is not { } version) return null;
        var path = version.Text("path", required: true) ?? "";
        if (path.Length > 0 && (path[0] != '/' || path.Length > Bounds.TargetSizeMax || path.Any(c => c is <= ' ' or > '~' or '#')))
            version.Mistake(version.PathOf("path"), $"'{path}' is not a path such as /version");
        var text = version.Text("field", required: true) ?? "";
        var field = FieldPath.Parse(text);
        if (field is null && text.Length > 0) version.Mistake(version.PathOf("field"), $"'{text}' is not {ResourceReader.AField}");
        version.Done();
        return field is null || path.Length == 0 ? null : new VersionSource(path, field);
    }

    internal static IdentityRule ReadIdentity(ProfileObject document, IdentityRule otherwise) => document.Choice(
        "identity", otherwise,
        ("passCredential", IdentityRule.PassCredential), ("frontProxy", IdentityRule.FrontProxy),
        ("serviceCredential", IdentityRule.ServiceCredential));

    private void CheckReferences(Dictionary<string, ServiceProfile> services)
    {
        foreach (var service in services.Values)
        {
            foreach (var resource in service.Resources.Values)
            {
                foreach (var made in resource.Makes)
                {
                    if (!services.TryGetValue(made.Service, out var other)
                        || other.Resources.GetValueOrDefault(made.Resource)?.Visibility != Visibility.Local)
                        _mistakes.Add(new ProfileMistake($"$.services.{service.Name}.resources.{resource.Name}.makes",
                            $"'{made.Service}/{made.Resource}' is not a kind of this profile with visibility: local"));
                }

                foreach (var reference in resource.References)
                {
                    if (services.TryGetValue(reference.Service, out var other) && other.Resources.ContainsKey(reference.Resource))
                        continue;
                    var known = services.Values.SelectMany(
                        one => one.Resources.Keys.Select(key => one == service ? key : $"{one.Name}/{key}")).ToArray();
                    var written = reference.Service == service.Name ? reference.Resource : $"{reference.Service}/{reference.Resource}";
                    _mistakes.Add(new ProfileMistake(
                        $"$.services.{service.Name}.resources.{resource.Name}.references['{reference.Field}'].resource",
                        $"no resource '{written}' in this profile{NearestName.Hint(written, known)}"));
                }
            }
        }
    }
}
