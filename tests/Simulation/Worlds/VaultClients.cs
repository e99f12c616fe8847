using System.Text.RegularExpressions;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The clients of the <see cref="Vaults"/>. None waits for another, so their requests for one safe may overlap.</summary>
internal sealed partial class VaultClients(World world, Vaults vaults, Guards guards)
{
    private readonly Life _life = world.NewLife("vault clients");
    private int _waiting;
    private int _refused;
    private int _last = 9000;

    /// <summary>Whether nobody waits for a response.</summary>
    public bool AreQuiet => _waiting == 0;

    /// <summary>What they have done, for people.</summary>
    public string Counts => $"{vaults.Counts} {_refused} refusals,";

    /// <summary>Begins a request.</summary>
    public void Begin(AskOfSafe ask) => _life.Run(() => world.Watch($"client of {ask.Safe}", AskAsync(ask)));

    /// <summary>An administrator deletes every safe at its first site, without a scope. That shows what is tied to it.</summary>
    public void RemoveAll()
    {
        foreach (var (safe, sites) in guards.Safes) Begin(new AskOfSafe(0, ++_last, safe, sites[0], Vaults.Root, "DELETE", false));
    }

    private async Task AskAsync(AskOfSafe ask)
    {
        var act = ask.Method switch { "POST" => SafeAct.Make, "GET" => SafeAct.Read, "DELETE" => SafeAct.Remove, _ => SafeAct.Change };
        var deed = new SafeDeed($"s{ask.Number}", ask.Safe, act, Vaults.Users[ask.User], ask.Site, guards.Safes[ask.Safe], ask.NamesSites)
        {
            Method = ask.Method,
            IsStrong = guards.OperatorOf(ask.Safe) == "&&",
        };
        vaults.Judge.OnAsked(deed);
        _waiting++;
        var response = await Exchanges.AskAsync(world, ask.Site, Vaults.Service, deed.Id, RequestOf(ask, deed));
        _waiting--;
        vaults.Judge.OnAnswered(deed);
        world.Tell(ask.Site, ask.Safe, $"{ask.User} {Clients.Describe(response)} for {deed.Id} {response?.Field("Warning")}");
        if (response is null) return;

        // A site that is busy, or has lost the safe meanwhile, ends a request that the user had the right to make.
        deed.IsRefused = response.Status is 401 or 403 or 422;
        if (deed.IsRefused) _refused++;
        var shown = string.Concat(response.Fields.Select(field => field.Value).Append(response.Body));
        if (!shown.Contains(Vaults.Secret, StringComparison.Ordinal)) return;
        vaults.Judge.OnShown(deed, SiteOfUid().Match(response.Body) is { Success: true } uid ? uid.Groups[1].Value : null);
    }

    private byte[] RequestOf(AskOfSafe ask, SafeDeed deed)
    {
        var value = deed.Act == SafeAct.Make ? Vaults.First : ask.Value.Length > 0 ? ask.Value : deed.Id;
        var total = $"\"{Vaults.Copies}\":{Vaults.TotalOf(ask.Number)}";
        var (divided, locks) = (guards.OperatorOf(ask.Safe) == "%" ? $",{total}" : "", ask.Locks ? ",\"locked\":true" : "");
        var body = ask.Method switch
        {
            "POST" or "PUT" => $$"""{"metadata":{"name":"{{ask.Safe}}"},"value":"{{value}}","secret":"{{Vaults.Secret}}"{{divided}}}""",
            "PATCH" when ask.Field == Vaults.Copies => $"{{{total}}}",
            "PATCH" => $$"""{"{{ask.Field}}":"{{value}}"{{locks}}}""",
            _ => "",
        };
        var target = deed.Act == SafeAct.Make ? Vaults.Safes : $"{Vaults.Safes}/{ask.Safe}";
        var scope = ask.NamesSites ? string.Join($" {guards.OperatorOf(ask.Safe)} ", deed.Sites) : "";
        List<(string, string)> fields =
        [
            ("Host", Vaults.Service), ("Connection", "close"), ("X-Operation", deed.Id), ("X-Thing", ask.Safe),
            ("Content-Type", ask.Method == "PATCH" ? "application/merge-patch+json" : "application/json"),
            ("Authorization", $"Bearer {ask.User}"),
        ];
        if (deed.User.ActsAs.Length > 0) fields.Add(("Impersonate-User", deed.User.ActsAs));
        if (ask.NamesSites) fields.Add(("Scope", $"{Vaults.Service}: {scope}"));
        if (ask.Applies) fields.Add(("Kubectl-Command", "kubectl apply"));
        var verb = ask.Applies ? "applies" : "asks";
        world.Tell(ask.Site, ask.Safe, $"{deed.User} {verb} {deed.Id}: {ask.Method} {target} {body} {{{scope}}}");
        return Message.Encode($"{ask.Method} {target} HTTP/1.1", body, [.. fields]);
    }

    [GeneratedRegex("\"uid\":\"(Site[0-9]+)-")]
    private static partial Regex SiteOfUid();
}
