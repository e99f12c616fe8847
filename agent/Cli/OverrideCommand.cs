using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops fleets override</c>.</summary>
internal static class OverrideCommand
{
    private const int ShownLengthMax = 60;

    private static readonly Option Site = new("--site", "SITE", "for this site, which may join later");

    private static readonly Option Labels = new("--labels", "KEY=VALUE,…", "for the sites with these labels (default: all sites)");

    private static readonly Option Replaces =
        new("--replaces", "JSON", "the value that a field with a position has in the fleet (default: the one when it was first set)");

    private static readonly Option File = new("--file", "FILE", "read the overrides from a JSON file, or from standard input for -")
    {
        Short = "-f",
        IsFile = true,
    };

    private static readonly Option Remove =
        new("--remove", "", "remove the overrides of the fields, or of the whole resource, for those sites");

    public static readonly Command Command = new()
    {
        Name = "fleets override",
        Summary = "give sites of a fleet their own values in a resource, or list those values",
        Details = """
            With only NAME, any site of the fleet lists the overrides. An admin site sets them, all or none.
            Fields look like these:
              data.store                                   A missing member is added. null removes one.
              data['app.conf']
              spec.template.spec.containers[name=web].image
              spec.rules[0].host                           It holds while the replaced value is there.

            The file has a list. Each element may have "site" or "labels", and "replaces". Overrides that the
            file lacks stay:
              [{"resource": "/v1/items/settings", "site": "shop-0007", "field": "store", "value": "0042"}]
            """,
        Positionals =
        [
            FleetCommands.Name,
            new("PATH", "the resource") { IsOptional = true },
            new("FIELD=JSON", "a field and its value") { IsOptional = true, IsRepeated = true },
        ],
        Options = [Site, Labels, Replaces, File, Remove, .. FleetCommands.Common],
        Examples =
        [
            "cheops fleets override till /api/v1/namespaces/till/configmaps/settings 'data.store=\"${labels.store}\"'",
            "cheops fleets override till /apis/apps/v1/namespaces/till/deployments/till spec.replicas=3 --labels size=big",
            "cheops fleets override till /v1/items/settings store --site shop-0007 --remove",
        ],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        var (words, chooses) = (invocation.Positionals[1..], invocation.Has(Site) || invocation.Has(Labels) || invocation.Has(Replaces));
        if (words.IsEmpty && !invocation.Has(File) && !chooses && !invocation.Has(Remove)) return await ListAsync(invocation);

        var overrides = new List<OverrideInfo>();
        var mistake = invocation.Value(File) is not { } file ? FromArguments(invocation, overrides)
            : !words.IsEmpty || chooses ? "the file names the resources, sites and fields, so give no others"
            : await OverrideFile.ReadAsync(file, invocation.Context, overrides, removes: invocation.Has(Remove));
        return mistake is not null
            ? invocation.Fail(ExitCode.Mistake, mistake)
            : await FleetChangeCommands.RunAsync(invocation, new() { Overrides = [.. overrides] });
    }

    private static string? FromArguments(Invocation invocation, List<OverrideInfo> overrides)
    {
        if (invocation.Positionals is not [_, var resource, .. var fields]) return "give the resource's path, or --file";
        var removes = invocation.Has(Remove);
        if (fields.IsEmpty && !removes) return "give at least one FIELD=JSON, such as spec.replicas=3";
        if (invocation.Has(Replaces) && fields.Length != 1) return "--replaces goes with one field";
        foreach (var word in fields.IsEmpty ? [""] : fields)
        {
            var length = 0;
            if (!fields.IsEmpty && OverridePath.Read(word, out length) is null)
                return $"'{Printable.Line(word)}' does not begin with a field, such as spec.containers[name=web].image or data['a.conf']";
            if (removes != (length == word.Length))
                return removes ? "--remove takes fields without values" : $"{Printable.Line(word)} has no value: write FIELD=JSON";
            overrides.Add(new()
            {
                Resource = resource,
                Site = invocation.Value(Site),
                Labels = invocation.Value(Labels),
                Field = word[..length],
                Value = removes ? null : word[(length + 1)..],
                Replaces = invocation.Value(Replaces),
            });
        }

        return null;
    }

    private static async Task<int> ListAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync($"{FleetCommands.PathOf(invocation)}/overrides", Bounds.OperationWaitMaxMs);
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
        var (all, isWide) = (reply.Read<OverridesResponse>().Overrides, invocation.Value(CommonOptions.Output) == "wide");
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : all.Length == 0 ? "no overrides\n" : TextTable.Format(
            ["RESOURCE", "FOR", "FIELD", "TARGET", "VALUE"],
            [.. all.Select(
                one => new[] { one.Resource, one.Site ?? one.Labels ?? "all sites", one.Field, Text(one.Target), Shown(one) })]));
        return ExitCode.Ok;

        string Shown(OverrideInfo one) => $"{one.Value}{(one.Replaces is null ? "" : $" for {one.Replaces}")}" is var text
            && (isWide || text.Length <= ShownLengthMax) ? text : $"{Quotes.Cut(text, ShownLengthMax - 3)}...";
    }
}
