using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Backups;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Differences;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Support;
using Cheops.Tests.Twins;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Cli;

/// <summary><c>cheops backup</c> and <c>cheops restore</c> with no agent running.</summary>
public sealed class BackupFileTests : IDisposable
{
    private const string NoBackup = "is not a file of";
    private const string Damaged = "damaged or truncated";
    private const string Profile = """{"name":"mine","services":{"shop":{}}}""";

    private readonly string _root = Directory.CreateTempSubdirectory("cheops-backup-").FullName;
    private readonly string _settings;

    public BackupFileTests()
    {
        _settings = $"# ours\nCHEOPS_SITE=Shop7\nCHEOPS_SERVICES=shop@127.0.0.1:80=http://127.0.0.1:81\nCHEOPS_DATA={At("data")}\n"
            + $"CHEOPS_SERVICE_CREDENTIAL={At("etc/shop.rc")}\n";
        Put("etc/cheops.env", _settings);
        Put("etc/shop.rc", "Authorization: Bearer secret\n");
        using var data = DataDirectory.Open(At("data"));
        foreach (var name in (string[])["sealing.key", "proven", "keyring", "redirected.Shop7"]) data.Keep(name, name);
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_new_machine_gets_the_settings_their_files_and_the_identity()
    {
        await BackUpAndLoseAllAsync();
        Put("etc/cheops.env", File.ReadAllText(Path.Combine(Releases.Repository, "scripts", "cheops.env")));
        Directory.CreateDirectory(At("data/lost+found"));
        await ExpectAsync(0, "restored the backup of", "restore");
        Assert.Equal(_settings, File.ReadAllText(At("etc/cheops.env")));
        Assert.Equal(["lock", "lost+found", "proven", "redirected.Shop7", "sealing.key", "site"], NamesIn("data"));
        foreach (var file in (string[])["backup", "etc/shop.rc", "data/sealing.key"])
            Assert.Equal(PrivateFile.OwnerOnly, File.GetUnixFileMode(At(file)));
        await ExpectAsync(1, "is not empty (proven,", "restore");
    }

    [Theory]
    [InlineData("a disk image", NoBackup)]
    [InlineData("cheops backup 1\n", Damaged)]
    public void A_large_wrong_file_is_refused_with_little_memory(string start, string refusal)
    {
        Put("backup", start);
        using (var file = File.OpenWrite(At("backup"))) file.SetLength(64 << 20);

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Contains(refusal, Assert.Throws<InvalidDataException>(() => Backup.Load(At("backup"))).Message, StringComparison.Ordinal);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    [Fact]
    public async Task An_earlier_backup_outlives_one_that_lacks_its_identity_or_all_its_own_fields()
    {
        await ExpectAsync(0, "no identity from an invitation", "backup");
        var taken = Backup.Read(File.ReadAllBytes(At("backup")));
        var withIdentity = taken with { DataFiles = new() { ["members"] = new byte[1] } };
        var withFields = taken with { OwnFields = [default] };
        File.WriteAllBytes(At("backup"), withIdentity.Write());
        await ExpectAsync(1, "Restore that backup", "backup");
        Assert.Equal(withIdentity.Write(), File.ReadAllBytes(At("backup")));

        File.WriteAllBytes(At("backup"), withFields.Write());
        await ExpectAsync(0, "backup.with-own-fields", "backup");
        await ExpectAsync(0, "It is a secret", "backup");
        Assert.Equal(withFields.Write(), File.ReadAllBytes(At("backup.with-own-fields")));
    }

    [Fact]
    public async Task Other_settings_are_replaced_only_on_request_and_leave_a_copy()
    {
        await BackUpAndLoseAllAsync();
        Put("etc/cheops.env", _settings + "CHEOPS_LOG=debug\n");
        await ExpectAsync(2, "differ from the backup's in CHEOPS_LOG", "restore");
        Assert.False(Directory.Exists(At("data")));
        await ExpectAsync(0, "the settings were kept", "restore", "--settings", "keep");
        Assert.Contains("debug", File.ReadAllText(At("etc/cheops.env")), StringComparison.Ordinal);
        Directory.Delete(At("data"), recursive: true);
        await ExpectAsync(0, "before-restore", "restore", "--settings", "replace");
        Assert.Equal(_settings, File.ReadAllText(At("etc/cheops.env")));
        Assert.Contains("debug", File.ReadAllText(At("etc/cheops.env.before-restore")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_elsewhere_is_written_only_on_request()
    {
        Put("opt/shop.json", Profile);
        Put("etc/cheops.env", _settings + $"CHEOPS_PROFILES={At("opt/shop.json")}\n");
        await BackUpAndLoseAllAsync();
        File.Delete(At("opt/shop.json"));
        await ExpectAsync(2, At("opt/shop.json"), "restore");
        await ExpectAsync(1, "the agent will not start", "restore", "--other-files", "skip");
        Directory.Delete(At("data"), recursive: true);
        await RunAsync("restore", "--other-files", "write");
        Assert.Equal(Profile, File.ReadAllText(At("opt/shop.json")));
    }

    [Theory]
    [InlineData("cut", Damaged)]
    [InlineData("bit", Damaged)]
    [InlineData("newer", "newer Cheops")]
    [InlineData("other", NoBackup)]
    [InlineData("data path", "which no backup has")]
    [InlineData("named path", "which its settings do not name")]
    [InlineData("values", "malformed values")]
    [InlineData("members", "no identity")]
    public async Task A_wrong_file_writes_nothing(string fault, string reason)
    {
        await BackUpAndLoseAllAsync();
        var bytes = File.ReadAllBytes(At("backup"));
        var backup = Backup.Read(bytes);
        File.WriteAllBytes(At("backup"), fault switch
        {
            "cut" => bytes[..^40],
            "bit" => [.. bytes[..99], (byte)(bytes[99] ^ 1), .. bytes[100..]],
            "newer" => [.. "cheops backup 2"u8, .. bytes[15..]],
            "other" => Encoding.ASCII.GetBytes(_settings),
            "data path" => (backup with { DataFiles = new() { ["../etc/x"] = bytes } }).Write(),
            "named path" => (backup with { NamedFiles = new() { [At("etc/x")] = bytes } }).Write(),
            "values" => (backup with { OwnFields = [bytes] }).Write(),
            _ => (backup with { DataFiles = new() { ["members"] = bytes } }).Write(),
        });
        await ExpectAsync(1, reason, "restore");
        Assert.Equal(["backup"], NamesIn(""));
    }

    [Fact]
    public async Task No_agent_starts_after_an_interrupted_restore_until_it_is_repeated()
    {
        await BackUpAndLoseAllAsync();
        Put("data/restoring", "");
        Put("data/site", "Shop7\n");
        Assert.Contains("was interrupted", DataOwner.MistakeOf(At("data"), "Shop7"), StringComparison.Ordinal);
        await ExpectAsync(0, "restored", "restore");
        Assert.Null(DataOwner.MistakeOf(At("data"), "Shop7"));
    }

    [Fact]
    public async Task A_site_whose_key_was_a_credential_gets_a_new_one()
    {
        Put("data/sealing.key", "outside KEY\n");
        await BackUpAndLoseAllAsync();
        await ExpectAsync(0, "restored the backup of", "restore");

        using var data = DataDirectory.Open(At("data"));
        using var secrets = new SiteSecrets(data, null);
        Assert.NotEmpty(secrets.Seal.PublicKey);
        Assert.True(SiteSecrets.HasKey(File.ReadAllBytes(At("data/sealing.key"))));
    }

    [Fact]
    public async Task A_backup_lacks_nothing_in_silence_and_spoils_no_other_file()
    {
        Put("backup", "precious");
        await ExpectAsync(2, "is not a backup", "backup");
        File.Delete(At("backup"));
        Put("data/sealing.key", "outside KEY\n");
        await ExpectAsync(0, "lacks sealing.key", "backup");
        var good = File.ReadAllBytes(At("backup"));
        Assert.DoesNotContain("sealing.key", Backup.Read(good).DataFiles.Keys);

        File.Delete(At("etc/shop.rc"));
        await ExpectAsync(1, "shop.rc, which cannot be read", "backup");
        Directory.Delete(At("data"), recursive: true);
        await ExpectAsync(1, "no agent has run", "backup");
        Assert.Equal(good, File.ReadAllBytes(At("backup")));
    }

    [Fact]
    public void Settings_of_the_environment_are_written_as_a_file_reads_them()
    {
        var variables = new Dictionary<string, string> { ["CHEOPS_ALLOW"] = """ a "b" #c $d `e` \f '""", ["OTEL_SERVICE_NAME"] = "" };
        Assert.Equal(variables, SavedSettings.In(SavedSettings.TextOf(variables)));
    }

    [Fact]
    public async Task A_running_agent_gives_all_values_in_pages_and_only_to_who_may_change()
    {
        var table = new DifferenceTable(new MemoryReplicantTable(), Keyring.InMemory());
        for (var number = 0; number < 25; number++)
        {
            table.Edit(
                RestoredFields.StandInFor(new("shop", "/v1/items", $"{number}"), new(7)),
                static entry => entry.Fields = [new("/text", new string('x', 200_000), null, -1)]);
        }

        using var data = DataDirectory.Open(At("data"));
        using var secrets = new SiteSecrets(data, null);
        var api = new OnlyValuesApi("Shop7", data, secrets, () => table);
        Assert.Equal(405, (await api.AnswerAsync(new(HttpMethod.Get, OnlyValuesApi.Path, [], false))).Status);
        var (entries, pages) = (new List<string>(), 0);
        for (var after = ""; after is not null; pages++)
        {
            var query = ImmutableDictionary<string, string>.Empty.Add("after", after);
            var request = new ApiRequest(HttpMethod.Post, OnlyValuesApi.Path, query, true);
            var page = ApiJson.TryRead<OnlyValuesResponse>(Encoding.UTF8.GetString((await api.AnswerAsync(request)).Body.Span))!;
            entries.AddRange(page.Entries);
            after = page.Next;
        }

        Assert.Equal((25, 25, 3), (entries.Count, entries.Distinct().Count(), pages));
    }

    private string At(string path) => Path.Combine(_root, path);

    private string[] NamesIn(string path) =>
        [.. new DirectoryInfo(At(path)).GetFileSystemInfos().Select(one => one.Name).Order(StringComparer.Ordinal)];

    private void Put(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(At(path))!);
        PrivateFile.Write(At(path), Encoding.UTF8.GetBytes(text));
    }

    private async Task BackUpAndLoseAllAsync()
    {
        await ExpectAsync(0, "It is a secret", "backup");
        Directory.Delete(At("data"), recursive: true);
        Directory.Delete(At("etc"), recursive: true);
    }

    private async Task ExpectAsync(int exitCode, string text, string command, params string[] options)
    {
        var ran = await RunAsync(command, options);
        Assert.True(ran.ExitCode == exitCode && ran.Text.Contains(text, StringComparison.Ordinal), $"{ran}");
    }

    private async Task<(int ExitCode, string Text)> RunAsync(string command, params string[] options)
    {
        using var output = new StringWriter();
        var environment = new Dictionary<string, string>();
        var context = new CliContext { Out = output, Error = output, Environment = environment, Time = TimeProvider.System };
        var exitCode = await CommandLine.RunAsync([command, At("backup"), "--env-file", At("etc/cheops.env"), .. options], context);
        return (exitCode, output.ToString());
    }
}
