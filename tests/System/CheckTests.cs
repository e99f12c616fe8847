using System.Net;
using System.Net.Sockets;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>What <c>cheops check</c> and the agent say of the machine and of the settings' lines.</summary>
public sealed class CheckTests(TwoShops shops) : IClassFixture<TwoShops>
{
    private readonly Site _site = shops.Mesh[1];

    [Fact]
    public async Task The_running_agents_ports_are_free_and_others_are_warnings()
    {
        Assert.Equal("", (await _site.CheopsAsync("check")).Succeeded().Error);
        using var other = new TcpListener(IPAddress.Parse(_site.Address), 0);
        other.Start();
        var environment = _site.Environment();
        environment["CHEOPS_SERVICES"] += $",web@{other.LocalEndpoint}=http://127.0.0.1:1,late@192.0.2.77:8080=http://127.0.0.1:2";
        var warnings = (await Commands.RunAsync([Places.Cheops, "check"], environment)).Succeeded().Error.TrimEnd().Split('\n');
        Assert.Equal(2, warnings.Length);
        Assert.Contains($"{other.LocalEndpoint} now: another program has the port", warnings[0], StringComparison.Ordinal);
        Assert.Contains("192.0.2.77:8080 now: this machine does not have that address", warnings[1], StringComparison.Ordinal);

        // For an agent with other data, the running one is another program.
        environment["CHEOPS_DATA"] += "-other";
        var taken = (await Commands.RunAsync([Places.Cheops, "check"], environment)).Succeeded().Error;
        Assert.Contains($"{_site.MeshAddress} now: another program", taken, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wrong_password_of_the_operators_server_is_a_warning()
    {
        var address = Places.NewAddress();
        await using var server = Daemon.Start(
            ["nats-server", "-a", address, "--user", "link_Site2", "--pass", "right"], new Dictionary<string, string>());
        await Wait.UntilAsync("the server lets the agent in", async () => await WarningsAsync("right") == "");
        var warnings = await WarningsAsync("hunter2");
        Assert.Contains("refuses the user link_Site2", warnings, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", warnings, StringComparison.Ordinal);

        async Task<string> WarningsAsync(string password)
        {
            var environment = _site.Environment();
            environment["CHEOPS_NATS_URL"] = $"nats://cheops:{password}@{address}:4222";
            return (await Commands.RunAsync([Places.Cheops, "check"], environment)).Succeeded().Error;
        }
    }

    [Fact]
    public async Task A_line_without_effect_is_in_the_log_and_the_status_until_a_reload_finds_it_mended()
    {
        var (address, file) = (Places.NewAddress(), Path.Combine(_site.Directory, "lines.env"));
        var start = $"CHEOPS_SITE=Alone\nCHEOPS_SERVICES=shop@{address}:18001=http://127.0.0.1:1\nCHEOPS_API_LISTEN={address}:7070\n"
            + $"CHEOPS_DATA={_site.Directory}/lines\n";
        await File.WriteAllTextAsync(file, start + "cheops_allow=*=none\n");
        await using var agent = Daemon.Start([Places.Cheops, "agent", "--env-file", file], new Dictionary<string, string>());
        await ToldAsync($"{file}:5: cheops_allow: nothing reads");
        await File.WriteAllTextAsync(file, start + "CHEOPS_ALLOW=\n");
        agent.Signal(1);
        await ToldAsync($"{file}:5: CHEOPS_ALLOW: ");
        await File.WriteAllTextAsync(file, start + "CHEOPS_ALLOW=*=none\n");
        agent.Signal(1);
        await Wait.UntilAsync("no warning is left", async () => await StatusAsync() is { Length: > 0 } all && !all.Contains($"{file}:"));

        async Task<string> StatusAsync() => (await Commands.RunAsync([Places.Cheops, "status", "--env-file", file])).Output;

        Task ToldAsync(string text) => Wait.UntilAsync(text, async () =>
            agent.Log.Contains(text, StringComparison.Ordinal) && (await StatusAsync()).Contains(text, StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Needs", "root")]
    public async Task A_read_only_data_directory_is_not_said_to_be_in_use()
    {
        var environment = _site.Environment();
        environment["CHEOPS_DATA"] = Directory.CreateDirectory(Path.Combine(_site.Directory, "read-only")).FullName;
        const string Script = """touch "$CHEOPS_DATA/lock" && mount -o bind,ro "$CHEOPS_DATA" "$CHEOPS_DATA" && exec "$0" agent""";
        var ran = await Commands.RunAsync(["unshare", "--mount", "sh", "-c", Script, Places.Cheops], environment);
        Assert.Equal(1, ran.ExitCode);
        Assert.Contains("is on a file system that is read-only for the agent", ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Needs", "root")]
    public async Task The_printed_lines_let_the_units_user_and_no_other_read_a_key_of_certbot()
    {
        const string Script = """
            mount -t tmpfs -o mode=755 none /srv && mount -t tmpfs none /etc/systemd && mkdir /etc/systemd/system && cd /srv
            printf '%s\n' '[Service]' 'ExecStart=/bin/cheops agent --env-file /srv/env' User=nobody >/etc/systemd/system/cheops.service
            mkdir -m 700 live archive
            openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a -keyout archive/key1 -out archive/cert1 2>/dev/null
            ln -s ../archive/key1 live/key && ln -s ../archive/cert1 live/cert
            printf 'CHEOPS_%s\n' SITE=A SERVICES=a@127.0.0.1:1=http://127.0.0.1:2 TLS_CERT=/srv/live/cert TLS_KEY=/srv/live/key >env
            echo CHEOPS_DATA=/srv/data >>env && chmod 600 env
            as() { user=$1 && shift && setpriv --reuid "$user" --regid "$(id -g "$user")" --clear-groups "$@"; }
            "$0" check --env-file env 2>told || echo "refused with $?"
            grep '^    ' told | sh -e
            "$0" check --env-file env >/dev/null
            as nobody cat live/key live/cert env >/dev/null && as nobody touch data/lock && echo mended
            as daemon cat live/key 2>/dev/null || echo private
            """;
        var ran = await Commands.RunAsync(["unshare", "--mount", "sh", "-ec", Script, Places.Cheops]);
        Assert.Equal("refused with 2\nmended\nprivate\n", ran.Succeeded().Output);
    }
}
