using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>POST /invitations</c>.</summary>
internal sealed class InviteResponse : ApiBody
{
    public string Site { get; set; } = "";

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

/// <summary><c>GET /invitations</c>.</summary>
internal sealed class InvitationsResponse : ApiBody
{
    [JsonRequired]
    public IEnumerable<InvitationInfo> Invitations { get; set; } = [];

    /// <summary>With <c>?site=…</c>: that this site's invitation may let further ones in; else null.</summary>
    public string? Warning { get; set; }
}

/// <summary>An invitation that this site gave.</summary>
internal sealed class InvitationInfo
{
    [JsonRequired]
    public string Site { get; set; } = "";

    [JsonRequired]
    public string State { get; set; } = "";

    [JsonRequired]
    public DateTimeOffset Until { get; set; }

    /// <summary>Of an invitation for many: how many sites may join.</summary>
    public long? Count { get; set; }

    public long? Joined { get; set; }

    public string? Labels { get; set; }
}

/// <summary><c>POST /withdrawn-invitations</c>.</summary>
internal sealed class WithdrawResponse : ApiBody
{
    public string Site { get; set; } = "";
}

/// <summary><c>POST /joined</c>.</summary>
internal sealed class JoinResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public bool New { get; set; }

    public string Inviter { get; set; } = "";

    public string[] Sites { get; set; } = [];

    /// <summary>Those of the sites that can never be linked.</summary>
    public string[]? Barred { get; set; }
}

/// <summary><c>POST /left</c>.</summary>
internal sealed class LeaveResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public string[] Away { get; set; } = [];
}

/// <summary><c>POST /renewed</c>.</summary>
internal sealed class RenewResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public string[] Missing { get; set; } = [];
}
