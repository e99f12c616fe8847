using System.Diagnostics.CodeAnalysis;

// The methods that have more than 20 branches. The list may only shrink (ArchitectureTests): a method whose parameters change loses its
// entry, and is then brought under the bound by naming its ideas.
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Membership.Inviter.InviteAsync(System.String,System.TimeSpan,"
    + "System.Collections.Immutable.ImmutableArray{System.String},System.Boolean,System.String)"
    + "~System.Threading.Tasks.Task{Cheops.Agent.Membership.State.JoinLine}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Membership.MemberLinks.Refresh(Cheops.Agent.Membership.State.MemberState)"
    + "~Cheops.Agent.Membership.State.MemberState")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Membership.Members.Explained(System.Collections.Immutable.ImmutableArray{Cheops.Agent.Mesh.SiteStatus})"
    + "~System.Collections.Immutable.ImmutableArray{Cheops.Agent.Mesh.SiteStatus}")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Requests.Links.ListLinks.Follow(Cheops.Agent.Translation.Json.JsonToken@)~System.String")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Requests.RequestPlanner.Plan(Cheops.Agent.Interception.Exchange,Cheops.Agent.Profiles.ServiceProfile,"
    + "Cheops.Agent.Requests.FoundScope@,System.Boolean)~Cheops.Agent.Requests.Planned")]
