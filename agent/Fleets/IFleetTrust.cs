using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership.State;

namespace Cheops.Agent.Fleets;

/// <summary>Who is who among the invited sites, by this site's membership and settings.</summary>
internal interface IFleetTrust
{
    string Site { get; }

    /// <summary>This site's key; empty while it is in no mesh of invited sites.</summary>
    string Key { get; }

    /// <summary>Changes when a member comes or goes, or a setting changes.</summary>
    long Version { get; }

    /// <summary>The names of all members, this site's included.</summary>
    IEnumerable<string> Members { get; }

    /// <summary>The members that do not honour this site as an admin, by what they have told.</summary>
    IEnumerable<string> Dissenting { get; }

    /// <summary>The keys of stolen and suspended sites. Nothing counts that one of them has signed.</summary>
    Distrust Distrust => Distrust.None;

    /// <summary>The marks of the keys that the latest thefts name.</summary>
    string[] LatestStolen => [.. Distrust.Stolen];

    /// <summary>Whether this site has heard of the theft of a key, by its mark, whether or not that counts here.</summary>
    bool HasHeardOfTheft(string mark) => Distrust.Stolen.Contains(mark);

    /// <exception cref="IOException">This site has no key.</exception>
    byte[] Sign(byte[] content);

    /// <summary>The member that has a key; null for none.</summary>
    string? NameOf(string key);

    /// <summary>The member that has signed a statement; null for none.</summary>
    string? SignerOf(Statement statement);

    /// <summary>Whether a site is a member, and its link proves that.</summary>
    bool IsProven(string site);

    /// <summary>Whether a member counts as an admin here. This site counts if others honour it.</summary>
    bool IsAdmin(string site);

    bool MayWrite(string site, string service);
}
