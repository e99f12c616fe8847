using System.Net;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Support;
using Cheops.Tests.Unit.Membership;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Cli;

/// <summary>What <c>cheops check</c> makes of the answers of a nats-server, and where that is looked for.</summary>
public sealed class ServerCheckTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-test-").FullName;
    private readonly StringWriter _out = new();

    public void Dispose()
    {
        _out.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task<(int Code, string Error)> CheckAsync(string server, params (string Name, string Value)[] more)
    {
        var environment = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site1",
            ["CHEOPS_SERVICES"] = "shop@127.0.0.1:8080=http://127.0.0.1:8081",
            ["CHEOPS_NATS_SERVER"] = server,
            ["CHEOPS_DATA"] = _directory,
        };
        foreach (var (name, value) in more) environment[name] = value;
        await using var error = new StringWriter();
        var context = new CliContext { Out = _out, Error = error, Environment = environment, Time = new FakeTimeProvider() };
        return (await CommandLine.RunAsync(["check"], context), error.ToString());
    }

    [Fact]
    public async Task A_server_that_refuses_the_peers_is_a_mistake_and_nothing_is_written_to_the_data()
    {
        var peers = ("CHEOPS_PEERS", "Site2@127.0.2.1:7422");
        Assert.Equal((0, ""), await CheckAsync("nats-server", peers));
        var (code, error) = await CheckAsync("/bin/false", peers);
        Assert.Equal(2, code);
        Assert.Matches("^CHEOPS_NATS_SERVER: /bin/false refuses .* CHEOPS_PEERS .it exited with code 1.*install nats-server", error);
        Assert.Empty(Directory.GetFileSystemEntries(_directory));
    }

    [Fact]
    public async Task A_site_that_is_alone_needs_no_server_and_is_warned_of_one_that_would_refuse_an_invitation()
    {
        Assert.Equal((0, ""), await CheckAsync("no-such-nats-server"));
        Assert.Contains("no other sites\nno-such-nats-server is not found: 'cheops invite' and 'cheops join' need it", _out.ToString(),
            StringComparison.Ordinal);
        var (code, error) = await CheckAsync("/bin/false");
        Assert.Equal(0, code);
        Assert.Matches("^warning: CHEOPS_NATS_SERVER: .*'cheops invite' and 'cheops join' would fail", error);
    }

    [Fact]
    public async Task A_program_that_takes_any_configuration_is_not_taken_for_a_server()
    {
        var (code, error) = await CheckAsync("/bin/true");
        Assert.Equal(0, code);
        Assert.StartsWith(
            "warning: CHEOPS_NATS_SERVER: /bin/true does not identify itself as nats-server", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("nats-server: v2.9.10\n", "2.9.10")]
    [InlineData("a wrapper's line\nnats-server: v2.11.0-RC.1\n", "2.11.0")]
    [InlineData("true (GNU coreutils) 9.1\n", null)]
    [InlineData("nats-server: v", null)]
    public void The_version_is_read_from_the_line_of_the_server(string output, string? version) =>
        Assert.Equal(version, ConfigurationCheck.VersionIn(output)?.ToString());

    [Fact]
    public async Task The_summary_names_the_server_and_leaves_out_the_password_of_an_own_one()
    {
        Assert.Equal((0, ""), await CheckAsync(
            "nats-server", ("CHEOPS_PEERS", "Site2@127.0.2.1:7422"), ("CHEOPS_NATS_URL", "nats://cheops:secret@127.0.0.1:4333")));
        Assert.Matches("\n1 other site, over nats://127.0.0.1:4333\n.* Site2\nnats-server 2[.0-9]+: /.*/nats-server\n", _out.ToString());
    }

    [Fact]
    public async Task The_summary_says_which_site_of_each_pair_dials()
    {
        var peers = ("CHEOPS_PEERS", "Site0,Site1@127.0.1.1:7422,Site3@127.0.3.1:7422,Site4");
        Assert.Equal((0, ""), await CheckAsync("nats-server", ("CHEOPS_SITE", "Site2"), ("CHEOPS_MESH_LISTEN", "127.0.2.1:7422"), peers));
        Assert.Contains(
            "this site dials Site1\nthis site waits to be dialed by Site0, Site3, Site4\nof these, "
                + "CHEOPS_MESH_LISTEN must be empty at Site0\n",
            _out.ToString(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_peer_that_has_joined_by_invitation_is_counted_as_invited_only()
    {
        var state = Joining.Found("Site1", new IPEndPoint(IPAddress.Loopback, 7423)).Learn(Catalog.Empty.With(Known.Entry(0, "Site2")));
        await File.WriteAllTextAsync(Path.Combine(_directory, KeptMembership.FileName), state.Write());
        var (code, error) = await CheckAsync("/bin/true", ("CHEOPS_PEERS", "Site2@127.0.2.1:7422,Site3@127.0.3.1:7422"));
        Assert.Equal(0, code);
        Assert.Matches("^warning: CHEOPS_PEERS: Site2 .*invited", error);
        Assert.Matches("\n1 other site, unencrypted, on loopback only; 1 invited site, with mutual TLS\n[^,\n]* Site3\n", _out.ToString());
    }

    [Fact]
    public async Task A_membership_with_which_the_agent_would_not_start_is_a_mistake()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory, "members"), "damaged");
        var (code, error) = await CheckAsync("/bin/true");
        Assert.Equal(2, code);
        Assert.Contains("members is damaged", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Programs_of_root_are_found_without_their_folder_in_the_path_which_goes_first()
    {
        Assert.EndsWith("/sbin/ldconfig", Programs.Find("ldconfig", _directory), StringComparison.Ordinal);
        var own = Path.Combine(_directory, "ldconfig");
        File.WriteAllText(own, "");
        Assert.NotEqual(own, Programs.Find("ldconfig", _directory));
        File.SetUnixFileMode(own, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Assert.Equal(own, Programs.Find("ldconfig", _directory));
        Assert.Null(Programs.Find("./ldconfig", _directory));
    }
}
