using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Raft.Founding;

/// <summary>Which sets of sites can be founded.</summary>
internal static class FoundingCheck
{
    /// <summary>The founding that a site asks for.</summary>
    /// <exception cref="GroupException">It makes no sense.</exception>
    public static GroupFounding Of(string self, ImmutableArray<string> sites, string? witness)
    {
        GroupSize.Require(sites.Length);
        if (!sites.Contains(self))
            throw new GroupException(GroupError.NotMember, $"{self} is not one of {string.Join(", ", sites)}");
        if (witness is not null && (sites.Length != 2 || sites.Contains(witness)))
            throw new GroupException(GroupError.NotFounded, "a witness must be a third site beside a group of two");
        for (var i = 1; i < sites.Length; i++)
        {
            if (string.CompareOrdinal(sites[i - 1], sites[i]) >= 0)
                throw new GroupException(GroupError.NotFounded, "the sites are not in order");
        }

        return new GroupFounding { Sites = sites, Witness = witness };
    }
}
