using System.Net;
using System.Net.Sockets;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Mesh.Protocol;
using NATS.Client.Core;

namespace Cheops.Tests.Integration.Mesh;

public sealed class MessageCopyTests
{
    [Fact]
    public async Task A_message_that_finds_no_connection_is_refused_and_its_buffer_not_read_later()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var options = NatsOpts.Default with { Url = $"nats://{server.LocalEndpoint}", ConnectTimeout = Wait.Max };
        await using var connection = new NatsConnection(options);
        var buffer = "mine"u8.ToArray();
        await Assert.ThrowsAsync<NotSentException>(
            async () => await MessageCopy.PublishAsync(connection, "late", buffer, null, CancellationToken.None));
        "else"u8.CopyTo(buffer);

        // The connection that the client has looked for is there only now.
        using var client = await server.AcceptTcpClientAsync();
        var heard = HearAsync(client);
        await connection.ConnectAsync();
        for (var i = 0; i < 5; i++) await connection.PingAsync();
        await MessageCopy.PublishAsync(connection, "after", buffer, null, CancellationToken.None);
        Assert.DoesNotContain("PUB late", await heard, StringComparison.Ordinal);
    }

    // What a server hears until "after" is published.
    private static async Task<string> HearAsync(TcpClient client)
    {
        var heard = new StringWriter();
        using var reader = new StreamReader(client.GetStream(), leaveOpen: true);
        await using var writer = new StreamWriter(client.GetStream(), leaveOpen: true) { AutoFlush = true, NewLine = "\r\n" };
        await writer.WriteLineAsync("""INFO {"server_id":"test","version":"2.9.10","proto":1,"max_payload":1048576}""");
        while (await reader.ReadLineAsync() is { } line)
        {
            heard.WriteLine(line);
            if (line == "PING") await writer.WriteLineAsync("PONG");
            if (line.StartsWith("PUB after", StringComparison.Ordinal)) break;
        }

        return heard.ToString();
    }
}
