using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Store;

namespace Cheops.Tests.Unit.Replication.Guards;

/// <summary>The membership of a simulated site, so that it can have fleets. The first of the members is the admin.</summary>
internal sealed class InvitedSite(string site, string[] members) : IFleetTrust
{
    public string? SecondAdmin { get; init; }

    public string Site => site;

    public string Key => KeyOf(site);

    public long Version => 1;

    public IEnumerable<string> Members => members;

    public IEnumerable<string> Dissenting => [];

    /// <summary>This membership, with files in memory.</summary>
    public FleetSurroundings Surroundings(TimeProvider time)
    {
        var folders = new ConcurrentDictionary<string, SmallFiles>();
        return new(this, new(this, new(null), time), folder => folders.GetOrAdd(folder, _ => new(null)), IsMetered: false, _ => { });
    }

    public byte[] Sign(byte[] content) => SHA512.HashData(content);

    public string? NameOf(string key) => Array.Find(members, member => KeyOf(member) == key);

    public string? SignerOf(Statement statement) => NameOf(statement.Signer);

    public bool IsProven(string other) => true;

    public bool IsAdmin(string other) => other == members[0] || other == SecondAdmin;

    public bool MayWrite(string other, string service) => true;

    private static string KeyOf(string member) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(member)));
}
