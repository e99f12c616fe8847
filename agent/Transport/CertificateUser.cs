using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Unicode;
using Cheops.Agent.Support;

namespace Cheops.Agent.Transport;

/// <summary>
/// The user whom a client certificate names, as Kubernetes reads it: the last common name, in the groups of all organizations. Several
/// values may stand in one part of the subject, as Go writes organizations.
/// </summary>
/// <remarks>No value is left out. A request of a user who cannot be asserted is refused (<see cref="Proto.UserNames"/>).</remarks>
internal static class CertificateUser
{
    private const string CommonName = "2.5.4.3";
    private const string Organization = "2.5.4.10";

    // No header carries it, so the user is refused.
    private const string NoText = "\0";

    private static readonly UnicodeEncoding Bmp = new(bigEndian: true, byteOrderMark: false, throwOnInvalidBytes: true);

    public static UserIdentity? Of(X509Certificate2 certificate)
    {
        var name = "";
        var groups = ImmutableArray.CreateBuilder<string>();
        try
        {
            // Name ::= SEQUENCE OF SET OF SEQUENCE { type OBJECT IDENTIFIER, value ANY } (RFC 5280).
            var subject = new AsnReader(certificate.SubjectName.RawData, AsnEncodingRules.DER).ReadSequence();
            while (subject.HasData)
            {
                for (var part = subject.ReadSetOf(skipSortOrderValidation: true); part.HasData;)
                {
                    var pair = part.ReadSequence();
                    var type = pair.ReadObjectIdentifier();
                    if (type == CommonName) name = TextOf(pair);
                    else if (type == Organization && TextOf(pair) is { Length: > 0 } group) groups.Add(group);
                }
            }
        }
        catch (Exception e) when (e is AsnContentException or DecoderFallbackException)
        {
            name = NoText;
        }

        return name.Length == 0 ? null : new UserIdentity(name, groups.ToImmutable());
    }

    // The types that Go reads. Unlike AsnReader, it takes '*' and '&' in a PrintableString.
    private static string TextOf(AsnReader value)
    {
        var bytes = value.PeekContentBytes().Span;
        return (UniversalTagNumber)value.PeekTag().TagValue switch
        {
            UniversalTagNumber.UTF8String or UniversalTagNumber.T61String when Utf8.IsValid(bytes) => Encoding.UTF8.GetString(bytes),
            UniversalTagNumber.T61String => Encoding.Latin1.GetString(bytes),
            UniversalTagNumber.BMPString => Bmp.GetString(bytes is [.., 0, 0] ? bytes[..^2] : bytes),
            UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String or UniversalTagNumber.NumericString
                when Ascii.IsValid(bytes) => Encoding.ASCII.GetString(bytes),
            _ => NoText,
        };
    }
}
