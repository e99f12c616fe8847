// The tests of the mesh mostly wait for nats-server, so more classes run at once than a small machine has cores.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
[assembly: Cheops.Tests.OnThePool]
