using NATS.Client.Core;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Signs in at an operator's server as the agent would, and leaves again. It subscribes to nothing, and sends nothing.</summary>
internal static class SignInCheck
{
    private const int TimeMaxMs = 3_000;

    /// <summary>Peers whose users are tried.</summary>
    private const int PeersMax = 8;

    /// <summary>Why the server does not let the agent in; null when it does. It never has the password.</summary>
    public static async Task<string?> RefusalOfAsync(Uri url, IEnumerable<string> peers, TimeProvider time)
    {
        var most = TimeSpan.FromMilliseconds(TimeMaxMs);
        foreach (var peer in peers.Take(PeersMax))
        {
            var signIn = NatsMesh.OperatorsSignIn(url, peer, bulk: false);
            await using var connection = new NatsConnection(signIn.Options("cheops check") with { ConnectTimeout = most });
            try
            {
                await connection.ConnectAsync().AsTask().WaitAsync(2 * most, time);
            }
            catch (Exception e) when (e is NatsException or TimeoutException or IOException)
            {
                return e.GetBaseException() is NatsServerException { IsAuthError: true }
                    ? $"{signIn.Url} refuses the user {signIn.User} with this password. Correct the password, "
                        + "or give the server the output of 'cheops mesh config' and reload it"
                    : $"cannot connect to {signIn.Url} ({e.GetBaseException().Message}), so the password is not checked. Start that server";
            }
        }

        return null;
    }
}
