global using static Cheops.Tests.Simulation.Worlds.RaftInternals;
