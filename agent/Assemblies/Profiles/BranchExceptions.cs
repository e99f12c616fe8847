using System.Diagnostics.CodeAnalysis;

// The methods that have more than 20 branches. The list may only shrink (ArchitectureTests): a method whose parameters change loses its
// entry, and is then brought under the bound by naming its ideas.
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Planning.ScopeFit.OfReplicant(Cheops.Agent.Planning.Plan,Cheops.Proto.Scopes.ScopeMode,"
    + "Cheops.Agent.Planning.Replicant,Cheops.Agent.Profiles.ResourceProfile)~System.Collections.Generic.List{System.String}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Profiles.Inference.InferredKind.WriteId(System.Text.Json.Utf8JsonWriter,"
    + "Cheops.Agent.Profiles.Inference.ApiField,System.String)")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Profiles.Inference.ItemId.Find(Cheops.Agent.Profiles.Inference.ApiVariable,System.String,"
    + "Cheops.Agent.Profiles.Inference.ApiBody,Cheops.Agent.Profiles.Inference.ApiBody,System.String[])"
    + "~Cheops.Agent.Profiles.Inference.ApiField")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Profiles.OperationRules.Of(Cheops.Agent.Profiles.PathMatch@,System.ReadOnlySpan{System.Byte},"
    + "System.ReadOnlySpan{System.Byte},System.String@)~Cheops.Agent.Profiles.RequestOperation")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Profiles.ResourceReader.ReadMembers(Cheops.Agent.Profiles.ResourceProfile,Cheops.Agent.Profiles.ProfileObject)"
    + "~Cheops.Agent.Profiles.ResourceProfile")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Translation.Changes.RequestReferences.Needs(Cheops.Agent.Profiles.ProfileSet)"
    + "~System.Collections.Generic.List{Cheops.Agent.Translation.Changes.Need}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Translation.Ids.JsonTranslator.TryValue(Cheops.Agent.Translation.Json.JsonToken@,"
    + "System.ReadOnlySpan{System.Byte},System.Buffers.IBufferWriter{System.Byte})~System.Boolean")]
