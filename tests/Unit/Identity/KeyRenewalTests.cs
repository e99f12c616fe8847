using System.Security.Cryptography;
using Cheops.Agent.Identity;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Identity;

/// <summary>The files of a site through a renewal of its sealing key.</summary>
public sealed class KeyRenewalTests : IDisposable
{
    private static readonly string[] Encrypted = ["keyring", "known/a", "fleets/a", "fleets/a.d/b"];

    private readonly string _top = Directory.CreateTempSubdirectory("cheops-unit-").FullName;
    private readonly DataDirectory _data;
    private readonly byte[] _old, _locked, _credential, _digestKey;

    public KeyRenewalTests()
    {
        _data = DataDirectory.Open(Path.Combine(_top, "data"));
        using var secrets = Start();
        secrets.Keyring.RequireStored();
        secrets.KnownFiles().Write("a", [1]);
        secrets.FleetFiles("").Write("a", [2]);
        secrets.FleetFiles("a.d").Write("b", [3]);
        (_old, _locked, _digestKey) = (Read("sealing.key"), secrets.Keyring.Lock(5, [4]), secrets.Seal.DeriveKey("baselines"));
        _credential = CredentialSeal.Seal([5], secrets.Seal.PublicKey, new(7))!;
    }

    private string Credential => Path.Combine(_top, "sealing.key");

    public void Dispose()
    {
        _data.Dispose();
        Directory.Delete(_top, recursive: true);
    }

    // A directory in the place of a file's temporary name ends the renewal just before that write, as a crash would.
    [Theory]
    [InlineData("former.keys", false)]
    [InlineData("sealing.key", false)]
    [InlineData("former.keys", true)]
    [InlineData("keyring", true)]
    [InlineData("known/a", true)]
    [InlineData("fleets/a", true)]
    [InlineData("fleets/a.d/b", true)]
    public void A_renewal_that_ends_at_any_write_loses_nothing_and_can_be_finished(string file, bool hasNewKey)
    {
        using (var secrets = Start())
        {
            if (hasNewKey) secrets.Seal.Renew(KeySet.Create());
            Directory.CreateDirectory(_data.PathOf($"{file}.new"));
            Assert.Throws<IOException>(hasNewKey ? secrets.EncryptAnew : () => secrets.Seal.Renew(KeySet.Create()));
            Directory.Delete(_data.PathOf($"{file}.new"));
            AssertWhole(secrets);
        }

        Assert.Equal(hasNewKey, !_old.SequenceEqual(Read("sealing.key")));
        Assert.Equal([4], SiteSecrets.ReadKeyring(_data.Path).Unlock(5, _locked));
        using (var secrets = Start())
        {
            AssertWhole(secrets);
            secrets.Seal.Renew(KeySet.Create());
        }

        Finish();
    }

    [Fact]
    public void The_old_key_is_overwritten_and_so_is_its_copy_at_the_end()
    {
        using var key = File.OpenHandle(_data.PathOf("sealing.key"), share: FileShare.ReadWrite);
        File.Copy(_data.PathOf("fleets/a"), _data.PathOf("fleets/a.new"));
        using var secrets = Start();
        secrets.Seal.Renew(KeySet.Create());
        secrets.EncryptAnew();
        Assert.False(File.Exists(_data.PathOf("fleets/a.new")));

        using var copy = File.OpenHandle(_data.PathOf("former.keys"), share: FileShare.ReadWrite);
        secrets.Seal.Change(static keys => keys with { Former = [], Signers = 0 });
        Assert.All([key, copy], static file =>
        {
            var left = new byte[100];
            Assert.Equal((100, false), (RandomAccess.Read(file, left, 0), left.AsSpan().ContainsAnyExcept((byte)0)));
        });
    }

    [Fact]
    public void A_credential_is_replaced_by_any_key_that_was_offered_for_it_and_by_no_earlier_offer()
    {
        File.WriteAllBytes(Credential, _old);
        string first, second;
        using (var secrets = Start()) (first, second) = (secrets.OfferKey(_top), secrets.OfferKey(_top));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(first));
        using (var unchanged = Start())
        {
            unchanged.EncryptAnew();
            AssertWhole(unchanged);
        }

        File.Copy(first, Credential, overwrite: true);
        Start().Dispose();
        foreach (var other in (byte[][])[_old, File.ReadAllBytes(second)])
        {
            File.WriteAllBytes(Credential, other);
            Assert.Contains("is not the key", Assert.Throws<IOException>(Start).Message, StringComparison.Ordinal);
        }

        File.Copy(first, Credential, overwrite: true);
        Finish();
        Assert.StartsWith("outside ", _data.Read("sealing.key"), StringComparison.Ordinal);
    }

    [Fact]
    public void Damaged_former_keys_are_refused()
    {
        using (var secrets = Start()) secrets.Seal.Renew(KeySet.Create());
        var whole = Read("former.keys");
        foreach (var damaged in (byte[][])[whole[..^1], [.. whole[..^1], (byte)~whole[^1]]])
        {
            File.WriteAllBytes(_data.PathOf("former.keys"), damaged);
            using var secrets = Start();
            Assert.Contains("former.keys is damaged", Assert.Throws<IOException>(() => secrets.Seal).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_keyring_of_an_earlier_release_keeps_its_keys()
    {
        var (secret, stored) = (RandomNumberGenerator.GetBytes(32), Array.Empty<byte>());
        var key = HMACSHA256.HashData(secret, (byte[])[5, .. new byte[15]]);
        new Keyring(secret, bytes => stored = bytes).StoreAgain();
        Assert.Equal(key, new Keyring(stored, static _ => { }).KeyOf(5));
    }

    [Fact]
    public void Each_purpose_has_a_key_of_its_own_and_an_earlier_release_gets_the_shared_one()
    {
        using CredentialSeal site = CredentialSeal.CreateEphemeral(), earlier = CredentialSeal.CreateEphemeral();
        var keys = site.PublicKey.Split(',');
        var (own, shared) = (site.Sign([1], forEarlierReleases: false), site.Sign([1], forEarlierReleases: true));
        Assert.Equal(3, keys.Select(static key => key[..20]).Distinct().Count());
        Assert.Equal((false, true), (CredentialSeal.IsSigned([1], own, keys[0]), CredentialSeal.IsSigned([1], shared, keys[0])));
        Assert.False(CredentialSeal.IsSigned([1], own, $"{keys[0]},{keys[2]},{keys[1]}"));
        Assert.All([own, shared], signature => Assert.True(CredentialSeal.IsSigned([1], signature, site.PublicKey)));

        using Envelopes ours = new(site), theirs = new(earlier);
        var part = ours.Seal(new OperationId(7), isResponse: false, [1], [site.PublicKey, earlier.Keys.Current.SharedKey]);
        Assert.Equal(65 + 36 + 52 + 12, part.Keys.Length);
        Assert.Equal([1], ours.Open(part));
        Assert.Equal([1], theirs.Open(part with { Keys = part.Keys[..(65 + 36)] }));
    }

    private SiteSecrets Start() => new(_data, _top);

    private byte[] Read(string file) => File.ReadAllBytes(_data.PathOf(file));

    private void Finish()
    {
        using (var secrets = Start())
        {
            secrets.EncryptAnew();
            AssertWhole(secrets);
            secrets.Seal.Change(static keys => keys with { Former = [], Signers = 0 });
        }

        using var old = KeySet.Read(_old);
        Assert.All(Encrypted, file => Assert.Null(
            Cipher.Open(old.DeriveKey("fleets"), Read(file)) ?? Cipher.Open(old.DeriveKey("cheops files 1"), Read(file).AsSpan(8))));
        using var last = Start();
        AssertWhole(last, opensCredential: false);
    }

    private void AssertWhole(SiteSecrets secrets, bool opensCredential = true)
    {
        Assert.Equal([1], secrets.KnownFiles().Read("a"));
        Assert.Equal([2], secrets.FleetFiles("").Read("a"));
        Assert.Equal([3], secrets.FleetFiles("a.d").Read("b"));
        Assert.Equal([4], secrets.Keyring.Unlock(5, _locked));
        Assert.Equal(opensCredential ? [5] : [], secrets.Seal.Open(_credential, new(7)).ToArray());
        Assert.Equal(_digestKey, secrets.Seal.DeriveKey("baselines"));
    }
}
