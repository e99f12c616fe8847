using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Inference;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops profile</c>: what Cheops knows of an application's API, written, checked and shown.</summary>
internal static class ProfileCommands
{
    private static readonly Option Name = new("--name", "NAME", "the profile's name (default: the service's, else the file's)");
    private static readonly Option Service = new(
        "--service", "SERVICE", "the service's name, as in CHEOPS_SERVICES (default: the profile's name)")
    { Short = "-s" };

    private static readonly Option OpenApi =
        new("--openapi", "FILE", "list the paths of this OpenAPI document that the profile leaves out") { IsFile = true };

    public static readonly Command Infer = new()
    {
        Name = "profile infer",
        Summary = "write a profile from an OpenAPI document",
        Details = """
            The document is OpenAPI 3 or Swagger 2, in JSON or YAML. The command finds collections, items, ids,
            parts, actions, and fields that only the service sets. It lists the paths that it cannot classify.

            An OpenAPI document cannot express these members, so add them by hand:
              naturalKey            Finds out whether a create was executed, if its response was lost.
              references            Translates the ids of other resources in bodies.
              visibility            Marks kinds that belong to one site.
              lists                 Joins sorted or paginated lists of several sites.
              divisible             Marks kinds that can be divided between sites.
              propagate, correlate  Carries scopes through services that have request ids of their own.
            """,
        Positionals = [new("OPENAPI", "the document; - for standard input") { IsFile = true }],
        Options = [Name, Service],
        Examples =
            ["cheops profile infer shop-openapi.json --service shop > /etc/cheops/shop.json",
                "cheops profile infer - --service kube < kube-openapi.yaml"],
        Run = InferAsync,
    };

    public static readonly Command Check = new()
    {
        Name = "profile check",
        Summary = "check a profile, and report all errors at once",
        Details = """
            Each error has its JSON path, and the exit code is then 2. For a valid profile, the command names
            the kinds that cannot be divided between sites.
            """,
        Positionals = [new("PROFILE.JSON", "the file, or the name of a built-in profile") { IsFile = true }],
        Options = [OpenApi],
        Examples = ["cheops profile check /etc/cheops/shop.json", "cheops profile check /etc/cheops/shop.json --openapi shop-openapi.yaml"],
        Run = invocation => Task.FromResult(RunCheck(invocation)),
    };

    public static readonly Command Show = new()
    {
        Name = "profile show",
        Summary = "print a built-in profile, as a start for your own",
        Positionals = [new("NAME", "its name") { Choices = BuiltInProfiles.Names }],
        Examples = ["cheops profile show openstack"],
        Run = invocation =>
        {
            invocation.Out.Write(Encoding.UTF8.GetString(BuiltInProfiles.Json(invocation.Positionals[0]).Span));
            return Task.FromResult(ExitCode.Ok);
        },
    };

    private static async Task<int> InferAsync(Invocation invocation)
    {
        var file = invocation.Positionals[0];
        var name = invocation.Value(Name) ?? invocation.Value(Service) ?? (file == "-" ? "" : Path.GetFileName(file).Split('.')[0]);
        var service = invocation.Value(Service) ?? name;
        if (!ScopeParser.IsName(name))
            return invocation.Fail(
                ExitCode.Mistake, $"'{name}' is not a valid service name. Give --service SERVICE, as in CHEOPS_SERVICES");
        if (!ScopeParser.IsName(service)) return invocation.Fail(ExitCode.Mistake, $"--service: '{service}' is not a valid service name");
        try
        {
            var inferred = ProfileInference.Infer(KnownApplications.Catalog, Read(file), name, service, out var leftOut);
            await invocation.Out.WriteAsync(inferred);
            if (invocation.Value(Service) is null)
                await invocation.Error.WriteLineAsync(
                    $"the profile is for a service called '{service}' in CHEOPS_SERVICES. --service NAME chooses another");
            if (!leftOut.IsEmpty)
                await invocation.Error.WriteLineAsync(
                    $"these paths belong to no collection, and were left out:\n  {string.Join("\n  ", leftOut)}");
            return ExitCode.Ok;
        }
        catch (FormatException e)
        {
            return invocation.Fail(ExitCode.Mistake, $"{file}: {e.Message}");
        }
    }

    private static ReadOnlyMemory<byte> Read(string file)
    {
        if (file != "-") return WrittenFile.Read(file, Bounds.OpenApiSizeMax);
        using var input = Console.OpenStandardInput();
        return WrittenFile.Read(input, Bounds.OpenApiSizeMax);
    }

    private static string NotDivisible(ServiceProfile service) => string.Join(", ", service.Resources.Values
        .Where(static kind => kind is { Divisible.IsEmpty: true, HoldsOthers: false, ListsOf: null, Visibility: Visibility.Global })
        .Select(static kind => kind.Name).Order(StringComparer.Ordinal));

    private static int PrintCoverage(Invocation invocation, Profile profile, string file)
    {
        try
        {
            var (count, prefix, changing, reading) = ProfileCoverage.Of(profile.Services.Values, Read(file));
            var below = prefix.Length > 0 ? $", taken to be below {prefix}" : "";
            invocation.Out.WriteLine($"{file}: the profile leaves out {changing.Length + reading.Length} of its {count} paths{below}");
            Print("these paths take changes, and the profile describes no resource there:", changing);
            Print("these paths are only read, and conventions decide how the sites' responses are joined:", reading);
            return ExitCode.Ok;
        }
        catch (FormatException e)
        {
            return invocation.Fail(ExitCode.Mistake, $"{file}: {e.Message}");
        }

        void Print(string heading, ImmutableArray<string> paths)
        {
            if (!paths.IsEmpty) invocation.Out.WriteLine($"{heading}\n  {string.Join("\n  ", paths)}");
        }
    }

    private static int RunCheck(Invocation invocation)
    {
        var file = invocation.Positionals[0];
        var isBuiltIn = BuiltInProfiles.Names.Contains(file) && !File.Exists(file);
        if (ProfileLoader.TryRead(
            isBuiltIn ? BuiltInProfiles.Json(file) : WrittenFile.Read(file, Bounds.ProfileSizeMax), out var profile, out var mistakes))
        {
            invocation.Out.WriteLine($"{profile.Name}: the profile is valid; services: "
                + $"{string.Join(", ", profile.Services.Keys.Order(StringComparer.Ordinal))}");
            var whole = profile.Services.Values.Select(service => (service.Name, Kinds: NotDivisible(service)))
                .Where(static one => one.Kinds.Length > 0).OrderBy(static one => one.Name, StringComparer.Ordinal).ToArray();
            if (whole.Length > 0)
                invocation.Out.WriteLine(
                    "these kinds have no 'divisible' number, so 'Site1 % Site2' creates them at Site1 and does not divide them:");
            foreach (var (service, kinds) in whole) invocation.Out.WriteLine($"  {service}: {kinds}");
            return invocation.Value(OpenApi) is { } document ? PrintCoverage(invocation, profile, document) : ExitCode.Ok;
        }

        foreach (var mistake in mistakes) invocation.Error.WriteLine($"{file}: {mistake}");
        return invocation.Fail(ExitCode.Mistake, Screen.Count(mistakes.Length, "error"));
    }
}
