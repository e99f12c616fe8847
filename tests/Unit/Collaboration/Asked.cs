using System.Globalization;
using System.Text;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>What a scripted service gets.</summary>
internal sealed record Asked(string Head, string Body)
{
    public string FirstLine => Head.Split("\r\n")[0];

    /// <summary>The body without the framing of its chunks.</summary>
    public string Content
    {
        get
        {
            if (Field("Transfer-Encoding") is null) return Body;
            var content = new StringBuilder();
            for (var at = 0; ;)
            {
                var end = Body.IndexOf("\r\n", at, StringComparison.Ordinal);
                var size = int.Parse(Body[at..end], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                if (size == 0) return content.ToString();
                content.Append(Body, end + 2, size);
                at = end + 4 + size;
            }
        }
    }

    /// <summary>All <c>Warning</c> headers, one a line; empty without one.</summary>
    public string Warnings => string.Join('\n', Head.Split("\r\n").Where(line => line.StartsWith("Warning:", StringComparison.Ordinal)));

    /// <summary>Whether the one warning is that of a create with <c>+</c>, which is made at the first site alone.</summary>
    public bool WarnsOfOneSiteOnly =>
        Head.Split("\r\nWarning:") is [_, var only] && only.Contains(" are created only at ", StringComparison.Ordinal);

    public string? Field(string name) =>
        Head.Split("\r\n").Skip(1).FirstOrDefault(line => line.StartsWith(name + ":", StringComparison.OrdinalIgnoreCase))
            ?[(name.Length + 1)..].Trim();

    /// <summary>Asserts that this is an error of Cheops of a type, in any application's JSON, and that it names each part.</summary>
    public void AssertProblem(string type, params string[] parts) =>
        Wording.AssertNames(Content, [$"\"urn:cheops:problem:{type}\"", .. parts]);
}
