using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>What a stolen site alone has signed, and the result of shutting it out.</summary>
internal sealed class TheftResponse : ApiBody
{
    [JsonRequired]
    public string Site { get; set; } = "";

    /// <summary>Whether nothing was changed.</summary>
    public bool DryRun { get; set; }

    /// <summary>Names this list. A request that gives it keeps nothing that has appeared since.</summary>
    public string Listing { get; set; } = "";

    /// <summary>Whether the site is shut out wherever that is known, and every group has decided.</summary>
    public bool Done { get; set; }

    /// <summary>The members that only the stolen site has admitted, directly or not.</summary>
    public SignedItemInfo[] Admissions { get; set; } = [];

    /// <summary>The labels that only the stolen site or those members have given.</summary>
    public SignedItemInfo[] Labels { get; set; } = [];

    /// <summary>The fleets whose author this site becomes.</summary>
    public string[] Fleets { get; set; } = [];

    /// <summary>The result in the groups.</summary>
    public SiteRemovalResponse? Removal { get; set; }

    /// <summary>The other sites that have confirmed the removal.</summary>
    public string[] Confirmed { get; set; } = [];

    /// <summary>The sites that have not responded, and will accept the removal when they hear of it.</summary>
    public string[] Unconfirmed { get; set; } = [];

    /// <summary>The sites at which the removal cannot hold.</summary>
    public UnaskedSiteInfo[] Gaps { get; set; } = [];

    /// <summary>The resources whose contents the stolen site knew, each as its service and path.</summary>
    public string[] Resources { get; set; } = [];

    /// <summary>What remains for a person.</summary>
    public string[] Remaining { get; set; } = [];
}

/// <summary>An admission or a site's labels.</summary>
internal sealed class SignedItemInfo
{
    public string Site { get; set; } = "";

    /// <summary>The labels, or the beginning of the admitted key and who has invited it.</summary>
    public string Detail { get; set; } = "";

    /// <summary><c>kept</c>, <c>suspended</c>, or <c>removed</c> for a second machine with the name of a site that stays.</summary>
    public string Result { get; set; } = "";
}
