using System.Globalization;
using System.Text;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>Reads messages off a channel in the plainest way, for both sides of a test.</summary>
internal static class RawHttp
{
    /// <summary>The next message, or its head with what has come by then; null at the end.</summary>
    public static async Task<Asked?> ReadAsync(Channel channel, bool headOnly = false)
    {
        var text = new StringBuilder();
        try
        {
            while (true)
            {
                var whole = text.ToString();
                var end = whole.IndexOf("\r\n\r\n", StringComparison.Ordinal);
                if (end >= 0)
                {
                    var asked = new Asked(whole[..end], whole[(end + 4)..]);
                    if (headOnly) return asked;
                    var length = asked.Field("Content-Length") is { } number ? int.Parse(number, CultureInfo.InvariantCulture) : 0;
                    var chunked = asked.Field("Transfer-Encoding") is not null;
                    if (chunked ? asked.Body.EndsWith("0\r\n\r\n", StringComparison.Ordinal) : asked.Body.Length >= length) return asked;
                }

                var read = await channel.Input.ReadAsync();
                foreach (var piece in read.Buffer) text.Append(Encoding.Latin1.GetString(piece.Span));
                channel.Input.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted && read.Buffer.IsEmpty) return null;
            }
        }
        catch (IOException)
        {
            return null;
        }
    }
}
