using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Requests;

namespace Cheops.Tests.Integration.Hosting;

public sealed class SocketOwnersTests
{
    // A service is this process, by the socket on which it listens; it calls an agent, whose socket may be for both address families.
    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1")]
    [InlineData("::", "127.0.0.1")]
    [InlineData("::1", "::1")]
    [InlineData("::", "::1")]
    public void A_caller_is_known_by_both_ends_of_its_connection(string listen, string reached)
    {
        using var service = new TcpListener(IPAddress.Loopback, 0);
        service.Start();
        using var agent = new Socket(IPAddress.Parse(listen).AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (listen == "::") agent.DualMode = true;
        agent.Bind(new IPEndPoint(IPAddress.Parse(listen), 0));
        agent.Listen();
        using var client = new Socket(IPAddress.Parse(reached).AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        client.Connect(IPAddress.Parse(reached), ((IPEndPoint)agent.LocalEndPoint!).Port);
        using var accepted = agent.Accept();

        var owners = new SocketOwners(
            [new ServiceSocket("shop", IPAddress.Loopback, ((IPEndPoint)service.LocalEndpoint).Port)], TimeProvider.System);
        var from = (IPEndPoint)client.LocalEndPoint!;
        var to = (IPEndPoint)accepted.LocalEndPoint!;
        Assert.Equal("shop", owners.Find(from.Address.ToString(), from.Port, to));
        Assert.Null(owners.Find(from.Address.ToString(), from.Port, new IPEndPoint(to.Address, to.Port ^ 1)));
        Assert.Null(owners.Find(from.Address.ToString(), from.Port, null));
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData(null)]
    public void A_service_that_holds_the_connection_of_a_client_that_has_gone_may_still_work(string? address)
    {
        using var service = new TcpListener(IPAddress.Loopback, 0);
        service.Start();
        var port = ((IPEndPoint)service.LocalEndpoint).Port;
        var owners = new SocketOwners([new("shop", address is null ? null : IPAddress.Parse(address), port)], TimeProvider.System);
        using var client = new TcpClient("127.0.0.1", port);
        using var accepted = service.AcceptSocket();
        Assert.Empty(owners.WithAbandonedRequests());

        client.Client.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, accepted.Receive(new byte[1]));

        // A table that changes while it is read may lack a line.
        Assert.True(SpinWait.SpinUntil(() => owners.WithAbandonedRequests().Contains("shop"), Wait.Max));
    }
}
