using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>A new invitation.</summary>
internal sealed class InviteResponse : ApiBody
{
    public string Site { get; set; } = "";

    /// <summary>The invitation, for <c>cheops join</c>.</summary>
    [JsonRequired]
    public string Line { get; set; } = "";

    /// <summary>The sites by which the new one enters, with commas; empty when that is this site.</summary>
    [JsonRequired]
    public string Takers { get; set; } = "";

    [JsonRequired]
    public DateTimeOffset Until { get; set; }

    public string? Note { get; set; }

    public string[] Addresses { get; set; } = [];

    public string[]? NotHonouredBy { get; set; }
}

/// <summary>This site's invitations.</summary>
internal sealed class InvitationsResponse : ApiBody
{
    [JsonRequired]
    public IEnumerable<InvitationInfo> Invitations { get; set; } = [];

    /// <summary>With the parameter <c>site</c>: a warning that the invitation of that site may admit further sites.</summary>
    public string? Warning { get; set; }
}

/// <summary>An invitation that this site gave.</summary>
internal sealed class InvitationInfo
{
    [JsonRequired]
    public string Site { get; set; } = "";

    /// <summary><c>open</c>, <c>closed</c>, <c>used</c>, <c>withdrawn</c>, <c>expired</c> or <c>for the known site</c>.</summary>
    [JsonRequired]
    public string State { get; set; } = "";

    [JsonRequired]
    public DateTimeOffset Until { get; set; }

    /// <summary>For an invitation for many sites: how many may join.</summary>
    public long? Count { get; set; }

    /// <summary>For an invitation for many sites: how many have joined.</summary>
    public long? Joined { get; set; }

    public string? Labels { get; set; }

    /// <summary>For a closed invitation: what tells it from others of its name.</summary>
    public string? Id { get; set; }
}

/// <summary>The site whose invitation was withdrawn.</summary>
internal sealed class WithdrawResponse : ApiBody
{
    public string Site { get; set; } = "";
}

/// <summary>The result of joining a mesh.</summary>
internal sealed class JoinResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public bool New { get; set; }

    public string Inviter { get; set; } = "";

    public string[] Sites { get; set; } = [];

    /// <summary>The sites that are not linked on purpose.</summary>
    public string[]? Barred { get; set; }
}

/// <summary>The result of leaving the mesh.</summary>
internal sealed class LeaveResponse : ApiBody
{
    public string Site { get; set; } = "";

    /// <summary>The sites that were down, and so were not told.</summary>
    [JsonRequired]
    public string[] Away { get; set; } = [];
}

/// <summary>The result of renewing certificates or keys.</summary>
internal sealed class RenewResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public string[] Missing { get; set; } = [];

    /// <summary>The sites that have given a new certificate. Left out with new keys.</summary>
    public string[]? Renewed { get; set; }

    /// <summary>Whether the keys of the links have stayed, since no site is linked by invitation.</summary>
    public bool KeepsLinkKeys { get; set; }

    /// <summary>Whether the site has a new sealing key.</summary>
    public bool HasNewSealingKey { get; set; }

    /// <summary>Why stored data are not encrypted with that key yet; empty when all are.</summary>
    public string Unfinished { get; set; } = "";

    /// <summary>Where the sealing key is a systemd credential: the file with the key that is to replace it.</summary>
    public string KeyFile { get; set; } = "";

    /// <summary>The older agents that have unfinished changes of this site, and cannot check the old key's signatures.</summary>
    public string[] EarlierSites { get; set; } = [];
}
