using System.Security.Cryptography;
using Cheops.Agent.Identity;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Identity;

public sealed class SiteSecretsTests : IDisposable
{
    private readonly string _credentials = Directory.CreateTempSubdirectory("cheops-unit-").FullName;
    private readonly DataDirectory _data;

    public SiteSecretsTests() => _data = DataDirectory.Open(Path.Combine(_credentials, "data"));

    private string Credential => Path.Combine(_credentials, "sealing.key");

    public void Dispose()
    {
        _data.Dispose();
        Directory.Delete(_credentials, recursive: true);
    }

    [Fact]
    public void The_key_moves_to_a_credential_and_the_data_then_need_exactly_that()
    {
        byte[] locked;
        using (var inside = new SiteSecrets(_data, _credentials))
        {
            inside.Keyring.RequireStored();
            locked = inside.Keyring.Lock(5, [7]);
        }

        var key = File.ReadAllBytes(_data.PathOf("sealing.key"));
        WriteOtherKey(ECCurve.NamedCurves.nistP256);
        Wording.AssertNames(Refusal(_credentials), "create", _data.Path);
        Assert.Equal(key, File.ReadAllBytes(_data.PathOf("sealing.key")));

        File.WriteAllBytes(Credential, key);
        using var former = new FileStream(_data.PathOf("sealing.key"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        new SiteSecrets(_data, _credentials).Dispose();
        using (var outside = new SiteSecrets(_data, _credentials)) Assert.Equal([7], outside.Keyring.Unlock(5, locked));
        Assert.StartsWith("outside ", _data.Read("sealing.key"), StringComparison.Ordinal);
        var left = new byte[key.Length];
        former.ReadExactly(left);
        Assert.Equal(new byte[key.Length], left);

        Assert.Contains("did not get", Refusal(null), StringComparison.Ordinal);
        WriteOtherKey(ECCurve.NamedCurves.nistP256);
        Assert.Contains("previous credential", Refusal(_credentials), StringComparison.Ordinal);
    }

    [Fact]
    public void The_key_returns_from_its_credential_to_the_file()
    {
        WriteOtherKey(ECCurve.NamedCurves.nistP256);
        byte[] locked;
        using (var outside = new SiteSecrets(_data, _credentials))
        {
            outside.Keyring.RequireStored();
            locked = outside.Keyring.Lock(5, [7]);
        }

        File.WriteAllBytes(_data.PathOf("sealing.key"), File.ReadAllBytes(Credential));
        using var inside = new SiteSecrets(_data, null);
        Assert.Equal([7], inside.Keyring.Unlock(5, locked));
    }

    [Fact]
    public void No_new_key_is_made_for_records_that_need_the_lost_one()
    {
        Directory.CreateDirectory(_data.PathOf("merge"));
        Assert.Contains("sealing.key is missing", Refusal(null), StringComparison.Ordinal);
        Assert.False(File.Exists(_data.PathOf("sealing.key")));
    }

    [Fact]
    public void A_new_site_takes_a_key_in_PEM_and_nothing_else()
    {
        foreach (var text in (string[])["", "password\n", "-----BEGIN CERTIFICATE-----\n"])
        {
            File.WriteAllText(Credential, text);
            Assert.Contains("P-256", Refusal(_credentials), StringComparison.Ordinal);
        }

        WriteOtherKey(ECCurve.NamedCurves.nistP384);
        Assert.Contains("P-256", Refusal(_credentials), StringComparison.Ordinal);

        WriteOtherKey(ECCurve.NamedCurves.nistP256);
        using var secrets = new SiteSecrets(_data, _credentials);
        Assert.Equal($"outside {secrets.Seal.Keys.Current.SharedKey}\n", _data.Read("sealing.key"));
    }

    [Fact]
    public void Small_files_are_sealed_and_those_of_earlier_releases_are_read()
    {
        using var secrets = new SiteSecrets(_data, null);
        var files = secrets.KnownFiles();
        files.Write("new", "a value"u8);
        File.WriteAllText(_data.PathOf("known/old"), "a value");

        Assert.DoesNotContain("a value", _data.Read("known/new"), StringComparison.Ordinal);
        Assert.All(files.Names, name => Assert.Equal("a value"u8.ToArray(), files.Read(name)));
        Assert.Equal(2, files.Names.Count());
    }

    [Fact]
    public void An_envelope_opens_for_its_sites_and_its_operation_alone()
    {
        using CredentialSeal one = CredentialSeal.CreateEphemeral(), two = CredentialSeal.CreateEphemeral();
        using Envelopes first = new(one), second = new(two);
        var part = first.Seal(new OperationId(7), isResponse: false, [1, 2], ["", "no key", one.PublicKey]);

        Assert.Equal([1, 2], first.Open(part));
        Assert.Null(second.Open(part));
        Assert.Null(second.WrapFor(part, two.PublicKey));
        Assert.Equal([1, 2], second.Open(part with { Keys = first.WrapFor(part, two.PublicKey) }));
        Assert.Null(first.Open(part with { Id = new(8) }));
        Assert.Null(first.Open(part with { IsResponse = true }));
        for (var size = 0; size < part.Keys.Length; size++) Assert.Null(first.Open(part with { Keys = part.Keys[..size] }));
        for (var size = 0; size < part.Content.Length; size++) Assert.Null(first.Open(part with { Content = part.Content[..size] }));
        Assert.Null(first.Open(part with { Keys = (byte[])[.. new byte[65], .. part.Keys.Span[65..]] }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void What_was_sealed_for_an_announced_key_opens_at_each_start_also_with_a_credential(bool isCredential)
    {
        var announced = SiteSecrets.PublicKeyOf(_data);
        var token = CredentialSeal.Seal("token"u8, announced, new OperationId(7));
        if (isCredential) WriteOtherKey(ECCurve.NamedCurves.nistP256);
        for (var start = 0; start < 2; start++)
        {
            using var secrets = new SiteSecrets(_data, _credentials);
            Assert.Equal("token"u8.ToArray(), secrets.Seal.Open(token, new OperationId(7)).ToArray());
            Assert.Equal(isCredential, secrets.Seal.PublicKey != announced);
            var later = CredentialSeal.Seal("later"u8, SiteSecrets.PublicKeyOf(_data), new OperationId(8));
            Assert.Equal("later"u8.ToArray(), secrets.Seal.Open(later, new OperationId(8)).ToArray());
        }

        // Once an agent has run with it, no other credential takes its place.
        WriteOtherKey(ECCurve.NamedCurves.nistP256);
        Assert.Contains("is not the key of", Refusal(_credentials), StringComparison.Ordinal);
    }

    private string Refusal(string? credentials) => Assert.Throws<IOException>(() => new SiteSecrets(_data, credentials)).Message;

    private void WriteOtherKey(ECCurve curve)
    {
        using var key = ECDsa.Create(curve);
        File.WriteAllText(Credential, key.ExportPkcs8PrivateKeyPem());
    }
}
