using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>The clients of the <see cref="Ledgers"/>. They go on at a site that has just lost its data.</summary>
internal sealed class LedgerClients(World world, Ledgers ledgers, AccountMover mover)
{
    private readonly Life _life = world.NewLife("ledger clients");
    private int _waiting;

    public bool AreQuiet => _waiting == 0;

    public void Begin(Post post) => _life.Run(() => world.Watch($"client of {post.Account}", AskAsync(post)));

    private bool MayAsk(Post post)
    {
        if (world.SiteNamed(post.Site).Replication is null) return false;
        if (post.Booking == Booking.Open) return true;
        var earlier = ledgers.Postings.FindAll(posting => posting.Account == post.Account);

        // Each field has one client. Beside sick sites each site has its own, so that one who waits keeps no other from asking.
        var isBusy = post.Booking == Booking.Set && earlier.Exists(one => (one.Site == post.Site || !ledgers.Plan.HasSickSites)
            && one.Booking == Booking.Set && one.Field == post.Field && one.AnsweredAtMs >= world.NowMs - 1);
        if (isBusy || earlier.Exists(one => one.Booking == Booking.Close)) return false;
        if (!ledgers.Paths.TryGetValue(post.Account, out var path) || !mover.SurelyAt(post.Account).Contains(post.Site)) return false;

        // A site that has not heard of a replicant changes only its own resource. One that has lost its data must know better.
        var openedMs = earlier[0].AnsweredAtMs;
        return world.SiteNamed(post.Site).Holdings().Exists(held => held.Path == path)
            || world.Disasters.Happened.Exists(one => one.Step is LoseDisk && one.Step.Site == post.Site && one.AtMs > openedMs);
    }

    private async Task AskAsync(Post post)
    {
        if (!MayAsk(post)) return;
        var posting = new Posting(post.Number, post.Account, post.Site, post.Booking, post.Field, world.NowMs)
        {
            IsAfterRepair = !ledgers.AreWritten,
        };
        ledgers.Postings.Add(posting);
        _waiting++;
        var response = await Exchanges.AskAsync(world, post.Site, Ledgers.Service, $"{post.Number}", RequestOf(post));
        _waiting--;
        (posting.Told, posting.AnsweredAtMs) = (Clients.ToldBy(response), world.NowMs);
        world.Tell(post.Site, post.Account, $"the client of {post.Number} {Clients.Describe(response)} {response?.Field("Warning")}");
        if (response is null) return;
        (posting.Status, posting.IsAgentsError) = (response.Status, response.Body.Contains("\"retrySafe\"", StringComparison.Ordinal));
        if (post.Booking == Booking.ReadFirst) return;
        if (post.Booking == Booking.Read) NoteRead(posting, response);
        else if (posting.Told == Told.Accepted) NoteWrite(posting, response);
    }

    private static void NoteRead(Posting read, Message response)
    {
        read.Told = response.Status is 200 or 404 && response.Field("Warning") is null ? Told.Accepted : Told.Nothing;
        if (response.Status == 200) read.Seen = (long?)JsonNode.Parse(response.Body)!["spec"]![read.Field];
    }

    private void NoteWrite(Posting write, Message response)
    {
        if (write.Booking == Booking.Open)
            ledgers.Paths[write.Account] = $"{Ledgers.Accounts}/{JsonNode.Parse(response.Body)![ledgers.Plan.CountsIds ? "id" : "name"]}";
        if (write.Booking == Booking.SetOwn || response.Field("Cheops-Replicas") is not null) return;
        (write.Told, write.IsSilentlyLocal) = (Told.Nothing, response.Field("Warning") is null);
    }

    private string ScopeOf(Post post, Account account) => post.Booking switch
    {
        Booking.SetOwn => $"only({post.Site})",

        // The site that was sick last comes first.
        Booking.ReadFirst => string.Join("; ", account.Sites.OrderBy(site => site != world.Sicknesses.Spells.LastOrDefault()?.Site)),
        _ when post.Booking == Booking.Open || (post.NamesSites && !mover.IsMoved(account.Name)) =>
            string.Join($" {account.Operator} ", account.Sites),
        _ => "",
    };

    private byte[] RequestOf(Post post)
    {
        var (account, path) = (ledgers.Plan[post.Account], ledgers.Paths.GetValueOrDefault(post.Account));
        var (method, target, body) = post.Booking switch
        {
            Booking.Open => ("POST", Ledgers.Accounts, $"\"name\":\"{account.Name}\",{Spec([.. Account.Fields, Account.Fixed])}"),
            Booking.Set => ("PATCH", path, Spec(post.Field)),
            Booking.Put => ("PUT", path, $"\"name\":\"{account.Name}\",{Spec([.. Account.Fields, Account.Fixed])}"),
            Booking.SetOwn => ("PATCH", path, Spec(Account.Own)),
            Booking.Add => ("POST", $"{path}/add", $"\"entry\":{post.Number}"),
            Booking.Close => ("DELETE", path, ""),
            _ => ("GET", path, ""),
        };
        var scope = ScopeOf(post, account);
        List<(string, string)> fields =
        [
            ("Host", Ledgers.Service), ("Connection", "close"), ("X-Operation", $"{post.Number}"), ("X-Thing", account.Name),
            ("Content-Type", method == "PATCH" ? "application/merge-patch+json" : "application/json"),
        ];
        if (scope.Length > 0) fields.Add(("Scope", $"{Ledgers.Service}: {scope}"));
        world.Tell(post.Site, account.Name, $"a client asks {post.Number}: {method} {target} {body} {{{scope}}}");

        // Operations and conflicts show the target, so each names its request.
        return Message.Encode($"{method} {target}?request={post.Number} HTTP/1.1", body.Length > 0 ? $"{{{body}}}" : "", [.. fields]);

        string Spec(params string[] names) => $"\"spec\":{{{string.Join(',', names.Select(name => $"\"{name}\":{post.Number}"))}}}";
    }
}
