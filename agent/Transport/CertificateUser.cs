using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Support;

namespace Cheops.Agent.Transport;

/// <summary>
/// The user whom a client certificate names, as Kubernetes reads it: the last common name, in the groups of all organizations. Several
/// values may stand in one part of the subject, as Go writes organizations.
/// </summary>
internal static class CertificateUser
{
    private const string CommonName = "2.5.4.3";
    private const string Organization = "2.5.4.10";

    public static UserIdentity? Of(X509Certificate2 certificate)
    {
        string? name = null;
        var groups = ImmutableArray.CreateBuilder<string>();
        foreach (var part in certificate.SubjectName.EnumerateRelativeDistinguishedNames(reversed: false))
        {
            foreach (var (type, value) in ValuesIn(part.RawData))
            {
                if (value.Length == 0 || value.Any(c => c is < ' ' or > '~')) continue;
                if (type == CommonName) name = value;
                else if (type == Organization) groups.Add(value);
            }
        }

        return name is null ? null : new UserIdentity(name, groups.ToImmutable());
    }

    // RelativeDistinguishedName ::= SET OF SEQUENCE { type OBJECT IDENTIFIER, value ANY } (RFC 5280).
    private static List<(string Type, string Value)> ValuesIn(ReadOnlyMemory<byte> part)
    {
        var values = new List<(string, string)>();
        try
        {
            var set = new AsnReader(part, AsnEncodingRules.DER, new AsnReaderOptions { SkipSetSortOrderVerification = true }).ReadSetOf();
            while (set.HasData)
            {
                var pair = set.ReadSequence();
                var type = pair.ReadObjectIdentifier();
                if (type is CommonName or Organization) values.Add((type, pair.ReadCharacterString((UniversalTagNumber)pair.PeekTag().TagValue)));
            }
        }
        catch (Exception e) when (e is AsnContentException or ArgumentException)
        {
            // A value that is no text names nobody.
        }

        return values;
    }
}
