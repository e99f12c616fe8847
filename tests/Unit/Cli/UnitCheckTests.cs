using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting.Systemd;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Cli;

/// <summary>What <c>cheops check</c> makes of a unit. It runs as <c>nobody</c>, and all files belong to the tests' user.</summary>
public sealed class UnitCheckTests : IDisposable
{
    private const string Profile = """{ "profile": "shop", "services": { "shop": { "resources": { "a": { "collection": "/a" } } } } }""";

    private readonly string _top = Directory.CreateDirectory($"/tmp/cheops-unit-{Guid.NewGuid():N}").FullName;
    private readonly Dictionary<string, string> _environment = [];

    public UnitCheckTests()
    {
        File.SetUnixFileMode(_top, Mode("755"));
        Write("lib/cheops.service", $"[Service]\nExecStart=/bin/cheops agent \\\n# note\n  --env-file {_top}/env\nUser=nobody\n");
        Write("data/.keep", "");
        File.SetUnixFileMode($"{_top}/data", Mode("777"));
        Settings("");
    }

    public void Dispose() => Directory.Delete(_top, recursive: true);

    [Fact]
    public void Drop_ins_apply_by_name_and_an_earlier_directory_hides_a_later_one()
    {
        Write("lib/cheops.service.d/20-a.conf", "[Service]\nUser=hidden\nReadWritePaths=/hidden");
        Write("etc/cheops.service.d/20-a.conf", "\uFEFF[Service]\r\nReadWritePaths=\r\nReadWritePaths = \"/a b\" \\\r\n  %S/%N\r\n");
        Write("lib/service.d/10-b.conf", "[Service]\nUser=early\nGroup=mesh\nReadWritePaths=/reset\nPrivateTmp=true");
        Write("lib/cheops.service.d/30-c.conf", "[Service]\nUser=late\n#User=comment\nPrivateTmp=nonsense\n[Unit]\nUser=misplaced");
        Write("etc/cheops.service.d/40-d.conf.bak", "[Service]\nUser=backup");
        var unit = Find()!;
        Assert.Equal(("late", "mesh", "yes"), (unit.Text("User"), unit.Text("Group"), unit.Switch("PrivateTmp")));
        Assert.Equal(["/a b", "/var/lib/cheops"], unit.Words("ReadWritePaths"));
        File.CreateSymbolicLink($"{_top}/etc/cheops.service", "/dev/null");
        Assert.Null(Find());
    }

    [Theory]
    [InlineData("LoadCredentialEncrypted=sealing.key:TOP/a key", true)]
    [InlineData("LoadCredential=sealing.key:TOP/a key", false)]
    public void The_file_of_a_credential_is_found_for_the_steps_of_a_renewal(string line, bool isEncrypted)
    {
        Assert.Null(new UnitCredentials(Find()!).FileOf("sealing.key"));
        DropIn(line.Replace("TOP", _top, StringComparison.Ordinal));
        var file = Write("a key", "");
        Assert.Equal((file, isEncrypted), new UnitCredentials(Find()!).FileOf("sealing.key"));
    }

    [Fact]
    public async Task A_file_behind_links_and_closed_directories_is_an_error_with_lines_for_each()
    {
        Write("archive/a1.json", Profile, "600");
        Write("live/.keep", "");
        File.CreateSymbolicLink($"{_top}/live/a.json", "../archive/a1.json");
        Settings($"CHEOPS_PROFILES={_top}/live/a.json");
        foreach (var folder in new[] { "live", "archive" }) File.SetUnixFileMode($"{_top}/{folder}", Mode("700"));
        var (code, text) = await CheckAsync();
        Assert.Equal(2, code);
        Assert.Contains($"{_top}/env:4: CHEOPS_PROFILES: nobody, the user of cheops.service, may not read", text, StringComparison.Ordinal);
        foreach (var path in new[] { "live", "archive", "archive/a1.json" })
            Assert.Matches($"\n    (chgrp|setfacl).* {_top}/{path}\n", text);

        DropIn($"User=\nUser={Environment.UserName}");
        Assert.Equal(0, (await CheckAsync()).Code);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("ProtectSystem=strict", "ReadWritePaths=TOP/data")]
    [InlineData("ProtectSystem=strict\nReadWritePaths=TOP", "")]
    [InlineData("ProtectSystem=strict\nReadWritePaths=TOP\nReadWritePaths=", "ProtectSystem=strict makes it read-only")]
    [InlineData("ReadWritePaths=TOP\nReadOnlyPaths=TOP/data -/none", "'ReadOnlyPaths=' 'ReadOnlyPaths=-/none' 'ReadWritePaths=TOP/data'")]
    [InlineData("InaccessiblePaths=TOP/data", "InaccessiblePaths=TOP/data hides")]
    [InlineData("PrivateTmp=yes", "which each stop deletes")]
    [InlineData("PrivateTmp=yes\nBindReadOnlyPaths=TOP/env\nBindPaths=TOP/data", "")]
    [InlineData("ReadWritePaths=TOP/none", "the path of ReadWritePaths=TOP/none does not exist")]
    [InlineData("User=no-such-user", "useradd")]
    [InlineData("SupplementaryGroups=no-such-group", "groupadd --system no-such-group")]
    [InlineData("LoadCredential=sealing.key:TOP/none", "the file of its credential sealing.key, does not exist")]
    [InlineData("Environment=\"CHEOPS_LOG=loud\"", "a.conf:2: CHEOPS_LOG: 'loud'")]
    public async Task The_sandbox_decides(string lines, string error)
    {
        DropIn(lines.Replace("TOP", _top, StringComparison.Ordinal));
        var (code, text) = await CheckAsync();
        Assert.True(code == (error.Length == 0 ? 0 : 2), text);
        Assert.Contains(error.Replace("TOP", _top, StringComparison.Ordinal), text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_credential_is_checked_at_its_source()
    {
        Settings("CHEOPS_PROFILES=/run/credentials/cheops.service/shop.json");
        Assert.Contains("has no credential at", (await CheckAsync()).Text, StringComparison.Ordinal);
        DropIn($"LoadCredential=shop.json:{Write("shop.json", Profile, "600")}");
        Assert.Equal(0, (await CheckAsync()).Code);
        Write("shop.json", "{", "600");
        Assert.Equal(2, (await CheckAsync()).Code);
        DropIn($"LoadCredentialEncrypted=shop.json:{_top}/shop.json");
        var (code, text) = await CheckAsync();
        Assert.True(code == 0, text);
        Assert.Contains("is not checked", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_credential_that_is_no_sealing_key_is_an_error()
    {
        Settings("");
        DropIn($"LoadCredential=sealing.key:{Write("key", "junk", "600")}");
        var (code, text) = await CheckAsync();
        Assert.True(code == 2, text);
        Assert.Contains("P-256", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_credential_with_nearly_the_keys_name_gets_a_warning()
    {
        DropIn($"LoadCredential=sealing-key:{Write("key", "junk", "600")}");
        var (code, text) = await CheckAsync();
        Assert.Equal((0, true), (code, text.Contains("is not named sealing.key", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Data_that_a_new_directory_leaves_behind_get_a_warning_until_they_are_moved()
    {
        const string Warning = "has the data of Site1";
        DropIn($"StateDirectory=../..{_top}/state");
        Write("state/site", "Site1\n");
        Write("state/incarnation", "first");
        Assert.Contains(Warning, (await CheckAsync()).Text, StringComparison.Ordinal);
        Write("data/incarnation", "second", "666");
        Assert.Contains(Warning, (await CheckAsync()).Text, StringComparison.Ordinal);
        Write("data/incarnation", "first", "666");
        Assert.DoesNotContain(Warning, (await CheckAsync()).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_privileged_port_needs_the_capability()
    {
        // Containers often have no privileged ports.
        var isPrivileged = File.ReadAllText("/proc/sys/net/ipv4/ip_unprivileged_port_start").Trim() is not ("0" or "1");
        Settings("CHEOPS_API_LISTEN=127.0.0.1:1");
        var (code, text) = await CheckAsync();
        Assert.Equal((0, isPrivileged), (code, text.Contains("may not listen at 127.0.0.1:1;", StringComparison.Ordinal)));
        DropIn("AmbientCapabilities=CAP_NET_BIND_SERVICE");
        Assert.DoesNotContain("may not listen", (await CheckAsync()).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_agent_is_told_and_not_failed()
    {
        Settings($"CHEOPS_PROFILES={Write("shop.json", Profile, "600")}");
        Assert.Equal(2, (await CheckAsync()).Code);
        File.Copy($"{_top}/env", $"{_top}/other");
        var (code, text) = await CheckAsync("other");
        Assert.Equal(0, code);
        Assert.Contains($"may not read {_top}/shop.json", text, StringComparison.Ordinal);
        _environment["CHEOPS_SITE"] = "Site2";
        Assert.Equal(0, (await CheckAsync()).Code);
    }

    [Theory]
    [InlineData("", "UUID=1 /srv/big\\040disk ext4 nofail 0 2", "", "RequiresMountsFor=\"/srv/big disk/data\"")]
    [InlineData("", "#UUID=1 /srv ext4", "/dev/a / ext4 rw\n/dev/b /srv/big ext4 rw", "")]
    [InlineData("", "", "/dev/b /srv ext4 rw", "a line in /etc/fstab")]
    [InlineData("RequiresMountsFor=/srv/other", "/dev/b /srv ext4 defaults", "", "")]
    [InlineData("Requires=srv.mount\nAfter=srv.mount", "/dev/b /srv ext4 defaults", "", "")]
    [InlineData("After=srv.mount", "/dev/b /srv ext4 defaults", "", "does not wait for the mount /srv")]
    [InlineData("RequiresMountsFor=/srv", "", "/dev/b /srv ext4 rw\n/dev/b /srv ext4 ro,relatime", "mounted read-only")]
    [InlineData("RequiresMountsFor=/srv", "/dev/b /srv ext4 nofail", "/dev/a / ext4 rw", "/srv of /etc/fstab is not mounted")]
    [InlineData("RequiresMountsFor=/srv", "/dev/a / ext4 rw\n/dev/b /srv ext4 nofail", "/dev/b /srv ext4 rw", "")]
    [InlineData("", "", "tmpfs /srv tmpfs rw", "is in memory (/srv)")]
    public void The_unit_must_wait_for_the_mount_of_its_data(string lines, string table, string mounted, string told)
    {
        Write("etc/cheops.service.d/a.conf", $"[Unit]\n{lines}");
        var text = string.Concat(new MountCheck(Find()!, table, mounted).MistakesOf("/srv/big disk/data"));
        Assert.Equal(told.Length == 0, text.Length == 0);
        Assert.Contains(told, text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "nofail", true)]
    [InlineData("", "defaults", false)]
    [InlineData("RequiresMountsFor=/mnt/usb", "ro,nofail", false)]
    public void The_unit_must_wait_for_a_files_mount_if_the_boot_does_not(string lines, string options, bool isWarned)
    {
        Write("etc/cheops.service.d/a.conf", $"[Unit]\n{lines}");
        var mounts = new MountCheck(Find()!, $"/dev/b /mnt/usb ext4 {options}\n/dev/c /mnt/us ext4 nofail", "");
        var warnings = mounts.MistakesOfFile("CHEOPS_USERS", "/mnt/usb/users");
        Assert.Equal(isWarned ? [true] : [], warnings.Select(one => $"{one}".Contains("MountsFor=/mnt/usb", StringComparison.Ordinal)));
    }

    private static UnixFileMode Mode(string octal) => (UnixFileMode)Convert.ToInt32(octal, 8);

    private UnitFile? Find() => UnitFile.Find([$"{_top}/etc", $"{_top}/lib"]);

    private void DropIn(string lines) => Write("etc/cheops.service.d/a.conf", $"[Service]\n{lines}");

    private void Settings(string lines) => Write(
        "env", $"CHEOPS_SITE=Site1\nCHEOPS_SERVICES=shop@127.0.0.1:8080=http://127.0.0.1:8081\nCHEOPS_DATA={_top}/data\n{lines}");

    private string Write(string name, string text, string mode = "644")
    {
        var path = Path.Combine(_top, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        File.SetUnixFileMode(path, Mode(mode));
        return path;
    }

    private async Task<(int Code, string Text)> CheckAsync(string file = "env")
    {
        await using var text = new StringWriter();
        var context = new CliContext
        {
            Out = text,
            Error = text,
            Environment = _environment,
            Time = new FakeTimeProvider(),
            UnitDirectories = [$"{_top}/etc", $"{_top}/lib"],
        };
        return (await CommandLine.RunAsync(["check", "--env-file", $"{_top}/{file}"], context), text.ToString());
    }
}
