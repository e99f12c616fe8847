using Cheops.Agent.Identity;

namespace Cheops.Tests.Unit.Identity;

public sealed class KeyringTests
{
    private byte[]? _file;
    private int _writes;
    private IOException? _failure;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task After_any_sweeps_and_restarts_exactly_what_is_needed_opens(int seed)
    {
        var (chance, keyring) = (new Random(seed), Open());
        var (needed, dropped) = (new List<(UInt128 Name, byte[] Locked)>(), new List<(UInt128 Name, byte[] Locked)>());
        for (var round = 0; round < 40; round++)
        {
            for (var left = chance.Next(4); left > 0; left--)
            {
                var name = needed.Count > 0 && chance.Next(3) == 0 ? needed[0].Name : keyring.NewStoredName();
                needed.Add((name, keyring.Lock(name, [7])));
            }

            var ended = needed.Select(static one => one.Name).Where(_ => chance.Next(4) == 0).ToHashSet();
            dropped.AddRange(needed.Where(one => ended.Contains(one.Name)));
            needed.RemoveAll(one => ended.Contains(one.Name));
            await SweepAsync(keyring, [.. needed.Select(static one => one.Name)]);
            if (chance.Next(2) == 0) keyring = Open();

            Assert.All(needed, one => Assert.Equal([7], keyring.Unlock(one.Name, one.Locked)));
            Assert.All(dropped, one => Assert.Null(Open().Unlock(one.Name, one.Locked)));
        }

        Assert.NotEmpty(dropped);
    }

    [Fact]
    public async Task What_is_locked_during_a_sweep_stays_until_the_next()
    {
        var (keyring, locked) = (Open(), Array.Empty<byte>());
        await keyring.SweepAsync(_ => Task.FromResult((locked = keyring.Lock(5, [7])).Length > 0));
        Assert.Equal([7], Open().Unlock(5, locked));
        await SweepAsync(keyring);
        Assert.Null(Open().Unlock(5, locked));
    }

    [Fact]
    public async Task An_idle_keyring_is_not_written()
    {
        var keyring = Open();
        keyring.Lock(5, [7]);
        await SweepAsync(keyring, 5);
        await SweepAsync(keyring, 5);
        Assert.Equal(1, _writes);
    }

    [Fact]
    public async Task A_sweep_that_cannot_tell_or_cannot_be_stored_drops_nothing()
    {
        var keyring = Open();
        var name = keyring.NewStoredName();
        var locked = keyring.Lock(name, [7]);
        Assert.False(await keyring.SweepAsync(static _ => Task.FromResult(false)));

        // The file is replaced, and its directory's sync fails.
        _failure = new IOException("the disk has failed");
        await Assert.ThrowsAsync<IOException>(() => SweepAsync(keyring));
        Assert.Throws<IOException>(keyring.RequireStored);
        _failure = null;
        keyring.RequireStored();
        Assert.Equal([7], Open().Unlock(name, locked));
    }

    private Keyring Open() => new(_file, bytes =>
    {
        (_file, _writes) = (bytes, _writes + 1);
        if (_failure is not null) throw _failure;
    });

    private static Task<bool> SweepAsync(Keyring keyring, params UInt128[] names) => keyring.SweepAsync(needed =>
    {
        needed.UnionWith(names);
        return Task.FromResult(true);
    });
}
