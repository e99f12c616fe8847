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
