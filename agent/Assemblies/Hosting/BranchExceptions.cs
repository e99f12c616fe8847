using System.Diagnostics.CodeAnalysis;

// The methods that have more than 20 branches. The list may only shrink (ArchitectureTests): a method whose parameters change loses its
// entry, and is then brought under the bound by naming its ideas.
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Applications.Kubernetes.KubernetesStatus.AddReplica(System.Text.Json.Nodes.JsonNode,"
    + "System.Text.Json.Nodes.JsonNode,System.String)")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Applications.Kubernetes.ManagedFields.Remove(System.Text.Json.Nodes.JsonNode,System.Text.Json.Nodes.JsonObject,"
    + "System.Collections.Generic.List{System.Text.Json.Nodes.JsonNode},System.Text.Json.Nodes.JsonObject,System.Boolean)")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Hosting.SettingsFiles.Check(Cheops.Agent.Settings.AgentSettings,"
    + "System.Collections.Immutable.ImmutableArray{Cheops.Agent.Settings.SettingMistake},System.TimeProvider,System.String)"
    + "~System.Collections.Immutable.ImmutableArray{Cheops.Agent.Settings.SettingMistake}")]
