using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>A command for a fleet. Each reads only its own members.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed class FleetChangeRequest : ApiBody
{
    public const string Keep = "keep", Remove = "remove";

    /// <summary>Who gives the command, for the history.</summary>
    public string? User { get; set; }

    /// <summary>For <c>set</c>: the service of a fleet that is to be created.</summary>
    public string? Service { get; set; }

    public string? Labels { get; set; }

    public string? Soak { get; set; }

    public string? AtOnce { get; set; }

    public string? Window { get; set; }

    /// <summary>For <c>pin</c> and <c>unpin</c>.</summary>
    public string[]? Sites { get; set; }

    public OverrideInfo[]? Overrides { get; set; }

    /// <summary>For <c>drop-hook</c>: its path or its name.</summary>
    public string? Hook { get; set; }

    /// <summary>For <c>delete</c>: <c>keep</c> or <c>remove</c>. An empty fleet needs neither.</summary>
    public string? Resources { get; set; }

    /// <summary>For <c>delete</c>: whether a fleet that is not empty stays for now.</summary>
    public bool DryRun { get; set; }
}

/// <summary>What a command has changed in a fleet.</summary>
internal sealed class FleetChangedResponse : ApiBody
{
    /// <summary>False after a dry run.</summary>
    public bool IsDone { get; set; } = true;

    [JsonRequired]
    public string[] Changes { get; set; } = [];

    /// <summary>The number of sites that it concerns now.</summary>
    public long Sites { get; set; }

    public string[] Warnings { get; set; } = [];
}

/// <summary>The overrides of a fleet.</summary>
internal sealed class OverridesResponse : ApiBody
{
    [JsonRequired]
    public OverrideInfo[] Overrides { get; set; } = [];
}

/// <summary>A value that some sites have in one field of a fleet's resource. Without a site and labels, it is for all sites.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed class OverrideInfo
{
    /// <summary>The resource's path.</summary>
    [JsonRequired]
    public string Resource { get; set; } = "";

    public string? Site { get; set; }

    public string? Labels { get; set; }

    public string Field { get; set; } = "";

    /// <summary>JSON text. A request without it removes the override.</summary>
    public string? Value { get; set; }

    /// <summary>For a field with a position: the JSON text that the edition has there.</summary>
    public string? Replaces { get; set; }

    /// <summary>In a response: <c>replaced</c>, <c>added</c>, <c>lost</c> or <c>no resource</c>.</summary>
    public string? Target { get; set; }
}
