using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Unit.Transport;

public sealed class CertificateUserTests
{
    private const string Name = "2.5.4.3";
    private const string Organization = "2.5.4.10";

    // Go's crypto/x509 writes all organizations into one part of the subject; openssl a part for each.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_organization_is_a_group(bool isOnePart)
    {
        (string, string)[] organizations = [(Organization, "devs"), (Organization, "system:masters")];
        var user = UserOf(isOnePart ? [organizations, [(Name, "alice")]] : [[organizations[0]], [organizations[1]], [(Name, "alice")]]);
        Assert.Equal("alice", user!.Value.Name);
        Assert.Equal(["devs", "system:masters"], user.Value.Groups.Order());
    }

    [Fact]
    public void A_name_may_stand_beside_others_and_the_last_one_counts()
    {
        Assert.Equal("bob", UserOf([[(Name, "alice")], [(Name, "bob"), ("2.5.4.11", "unit")]])!.Value.Name);
        Assert.Null(UserOf([[(Organization, "devs")]]));
    }

    [Theory]
    [InlineData(UniversalTagNumber.UTF8String, "utf-8", "Zoë 山田")]
    [InlineData(UniversalTagNumber.BMPString, "utf-16BE", "Zoë 山田")]
    [InlineData(UniversalTagNumber.T61String, "latin1", "Zoë")]
    [InlineData(UniversalTagNumber.T61String, "utf-8", "Zoë")]
    [InlineData(UniversalTagNumber.PrintableString, "ascii", "R&D *")]
    [InlineData(UniversalTagNumber.UTF8String, "utf-8", "a\n")]
    public void No_value_is_left_out_whatever_its_type(UniversalTagNumber type, string encoding, string text)
    {
        var user = UserOf([[(Name, "admin")], [(Organization, text)], [(Name, text)]], type, encoding)!.Value;
        Assert.Equal((text, text), (user.Name, Assert.Single(user.Groups)));
    }

    private static (string Name, string[] Groups)? UserOf(
        (string Type, string Value)[][] subject, UniversalTagNumber tag = UniversalTagNumber.UTF8String, string encoding = "utf-8")
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach (var part in subject)
            {
                using (writer.PushSetOf())
                {
                    foreach (var (type, value) in part)
                    {
                        using (writer.PushSequence())
                        {
                            writer.WriteObjectIdentifier(type);
                            var bytes = System.Text.Encoding.GetEncoding(encoding).GetBytes(value);
                            writer.WriteEncodedValue([(byte)tag, (byte)bytes.Length, .. bytes]);
                        }
                    }
                }
            }
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest(new X500DistinguishedName(writer.Encode()), key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        return CertificateUser.Of(certificate) is { } user ? (user.Name, [.. user.Groups]) : null;
    }
}
