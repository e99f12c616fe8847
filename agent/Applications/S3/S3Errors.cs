using System.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Applications.S3;

/// <summary>Errors as S3's <c>Error</c> document. Of an error in another form, its clients show only the status.</summary>
internal sealed class S3Errors : IErrorFormat
{
    /// <inheritdoc/>
    public string MediaType => "application/xml";

    /// <inheritdoc/>
    public bool IsExpectedBy(RequestHead request) => S3Signatures.Instance.IsSigned(request);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem)
    {
        var xml = new StringBuilder("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Error>");
        Add(xml, "Code", string.Concat(problem.Kind.Split('-', StringSplitOptions.RemoveEmptyEntries).Select(Capitalized)));
        Add(xml, "Message", ProblemDocument.MessageOf(problem));

        // Programs that know problems find all members here.
        Add(xml, "Problem", Encoding.UTF8.GetString(problem.ToJson().Span));
        return Encoding.UTF8.GetBytes(xml.Append("</Error>").ToString());
    }

    private static string Capitalized(string word) => char.ToUpperInvariant(word[0]) + word[1..];

    private static void Add(StringBuilder xml, string name, string text)
    {
        xml.Append('<').Append(name).Append('>');
        foreach (var character in text)
        {
            _ = character switch
            {
                '&' => xml.Append("&amp;"),
                '<' => xml.Append("&lt;"),
                '>' => xml.Append("&gt;"),

                // XML has no way to write these.
                < ' ' or >= '\uFFFE' => xml.Append(' '),
                _ => xml.Append(character),
            };
        }

        xml.Append("</").Append(name).Append('>');
    }
}
