using System.Diagnostics.CodeAnalysis;

// The methods that have more than 20 branches. The list may only shrink (ArchitectureTests): a method whose parameters change loses its
// entry, and is then brought under the bound by naming its ideas.
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Agent.Membership.State.Catalog.Merge(Cheops.Agent.Membership.State.Catalog)~Cheops.Agent.Membership.State.Catalog")]
