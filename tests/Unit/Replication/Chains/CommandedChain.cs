using System.Text.Json.Nodes;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A chain with two shops and an administrator at its office.</summary>
public abstract class CommandedChain : SimulatedChain
{
    protected const string Items = "'items':{'collection':'/v1/items','id':'name','idChosenBy':'client'}";

    private protected FleetInfo Fleet => InfoAt(Office);

    private protected FleetInfo InfoAt(string site) => FleetInfos.Of(CommandsAt(site).Site.Parts, CommandsAt(site).Require("till"));

    private protected FleetCommands CommandsAt(string site) => Sites[site].Replication!.Fleets.Commands;

    protected async Task OpenAsync(string? tea = "{'name':'tea','price':5,'store':'0000'}", string? resources = Items)
    {
        await StartAsync(resources);
        Label(Shop, "store=0001,region=north");
        Label(OtherShop, "store=0002");
        if (tea is null) return;
        await WriteAsync(201, "POST", "/v1/items", tea);
        await RolledOutAsync();
    }

    protected void Label(string site, string labels)
    {
        Assert.Null(Labels.None.TryChange($"kind=shop,{labels}", out var all));
        Sites[Office].Fleets!.Labels.Sign(new Dictionary<string, Labels> { [site] = all });
    }

    private protected Task<FleetChangedResponse> RunAsync(string verb, FleetChangeRequest? request = null, string at = Office) =>
        Sites.WithTimeAsync(CommandsAt(at).Changes.RunAsync("till", verb, request ?? new()));

    private protected async Task<string> RefusedAsync(string verb, FleetChangeRequest? request = null) =>
        (await Assert.ThrowsAsync<FleetException>(() => RunAsync(verb, request))).Message;

    /// <summary>The request for one override of the tea. Single quotes in the value stand for double ones, and null removes it.</summary>
    private protected static FleetChangeRequest Overriding(string field, string? value, string? site = null, string? labels = null) => new()
    {
        Overrides = [new() { Resource = Tea, Field = field, Value = value?.Replace('\'', '"'), Site = site, Labels = labels }],
    };

    private protected Task<FleetChangedResponse> OverrideAsync(string field, string? value, string? site = null, string? labels = null) =>
        RunAsync("override", Overriding(field, value, site, labels));

    /// <summary>One field of the tea at the office and at both shops, with single quotes; a dash where it is absent.</summary>
    protected string Teas(string field) => string.Join(' ', new[] { Office, Shop, OtherShop }.Select(site =>
        At(site).Things.GetValueOrDefault(Tea)?[field] is JsonNode value ? value.ToJsonString().Replace('"', '\'') : "-"));

    /// <summary>Waits until the office shows a site in a state, and returns the reason.</summary>
    protected async Task<string> UntilSiteAsync(string site, string state) =>
        (await UntilFleetAsync(Office, $"{site} is {state}", fleet => fleet.Sites!.Any(one => (one.Site, one.State) == (site, state))))
        .Sites!.Single(one => one.Site == site).Detail;

    private protected Task<FleetInfo> UntilStateAsync(string state) =>
        UntilFleetAsync(Office, $"the fleet is {state}", fleet => fleet.State == state);
}
