namespace Cheops.Agent.Api.Contracts;

/// <summary>What <c>cheops version -o json</c> prints.</summary>
internal sealed class VersionOutput : ApiBody
{
    public string Version { get; set; } = "";

    public string Commit { get; set; } = "";

    public string Platform { get; set; } = "";

    public string Runtime { get; set; } = "";
}

/// <summary>What <c>cheops check -o json</c> prints.</summary>
internal sealed class SettingsCheckOutput : ApiBody
{
    public bool Ok { get; set; }

    public string[] Mistakes { get; set; } = [];

    public string[] Warnings { get; set; } = [];
}

/// <summary>What <c>cheops explain NAME -o json</c> prints. A member that its category lacks is left out.</summary>
internal sealed class ExplanationOutput : ApiBody
{
    public string Name { get; set; } = "";

    /// <summary><c>error</c>, <c>setting</c>, <c>alert</c> or <c>topic</c>.</summary>
    public string Category { get; set; } = "";

    public string Meaning { get; set; } = "";

    public string? Advice { get; set; }

    public string? Status { get; set; }

    /// <summary><c>safe</c>, <c>unsafe</c> or <c>varies</c>.</summary>
    public string? Retry { get; set; }

    public string? Default { get; set; }

    public string? Example { get; set; }

    public bool? TakesSuffix { get; set; }

    /// <summary><c>reload</c> or <c>restart</c>.</summary>
    public string? AppliedBy { get; set; }

    public string? Severity { get; set; }

    public long? ForSeconds { get; set; }

    /// <summary>Markdown.</summary>
    public string? Details { get; set; }
}

/// <summary>What <c>cheops explain -o json</c> prints.</summary>
internal sealed class ExplanationsOutput : ApiBody
{
    public ExplanationOutput[] Explanations { get; set; } = [];
}
