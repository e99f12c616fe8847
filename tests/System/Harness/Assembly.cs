// Most of these tests wait for agents that wait for each other, so several classes run at once. Those that compute are Busy.
[assembly: CollectionBehavior(MaxParallelThreads = 6)]

// Unless a test names another tier.
[assembly: AssemblyTrait("Tier", "full")]
