using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>Makes of a site's membership what nats-server needs: files in PEM, and the options that name them.</summary>
/// <param name="directory">Where they are.</param>
internal sealed class MemberFiles(string directory)
{
    private const long CertificateLifeMs = Bounds.SiteCertificateDays * 86_400_000L;

    private readonly Dictionary<string, string> _written = [];
    private readonly ServerFolder _folder = new(directory);

    /// <summary>Whether a file was written that the server has not read yet.</summary>
    public bool HaveChanged { get; set; }

    /// <summary>Writes the files, and tells what the mesh of invited sites is to be.</summary>
    /// <param name="state">The membership.</param>
    /// <param name="shown">The certificate that this site shows to those who dial it, in DER.</param>
    /// <param name="neighbours">The sites that have lasting links.</param>
    /// <param name="isBarred">Whether a site is known only, and not linked.</param>
    /// <param name="hasMoved">Whether this site has moved, and not told it yet: it dials whom it can.</param>
    /// <param name="now">The time, in milliseconds since 1970.</param>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public MeshOptions Make(
        MemberState state, ReadOnlyMemory<byte> shown, IEnumerable<SiteEntry> neighbours, Func<SiteEntry, bool> isBarred,
        bool hasMoved, long now)
    {
        var folder = _folder.Now;
        var own = state.Own;
        var key = Write("link.key", PemEncoding.WriteString("PRIVATE KEY", state.LinkKey.Span));
        var options = new MeshOptions
        {
            IsOfMembers = true,
            Site = own.Site,
            Key = own.Key,
            Directory = directory,
            Peers = [.. neighbours.Select(other => new MeshPeer(other.Site, null, 0)
            {
                Member = LinkTo(state, other, key, isBarred(other), hasMoved ? other.IsReached : own.Dials(other)),
            })],
            Listen = IPEndPoint.Parse(state.Listen),
            Advertise = own.Facts.Addresses.FirstOrDefault(),
            Tls = new MeshTls(
                Write("site.crt", Pem(shown) + Pem(own.Facts.Authority)),
                key,
                Write("site-ca.crt", Pem(own.Facts.Authority))),
            Doors =
            [
                .. state.Invitations.Where(one => one.IsTold(now)).Select(one => MeshDoor.OfInvitation(one.Id)),
                .. state.Catalog.Removed.Where(one => one.At > now - CertificateLifeMs && Deed.IsKey(one.Key))
                    .OrderByDescending(one => one.At).Take(Bounds.RemovedToldMax).SelectMany(one => MeshDoor.OfRefused(one.Key)),
                .. state.Others.Where(isBarred).Take(Bounds.RemovedToldMax).SelectMany(one => MeshDoor.OfRefused(one.Key)),
            ],
        };

        // The disk has become full half-way, and the certificates of both lanes must be side by side.
        return folder == _folder.Now ? options : Make(state, shown, neighbours, isBarred, hasMoved, now);
    }

    /// <inheritdoc cref="ServerFolder.Release"/>
    public void Release() => _folder.Release();

    private MemberLink LinkTo(MemberState state, SiteEntry other, string key, bool isBarred, bool dials)
    {
        var link = new MemberLink(other.Key, string.Join(',', other.Facts.Addresses), null) { IsTaken = !isBarred };
        if (isBarred || !dials || state.Certificates.GetValueOrDefault(other.Key) is not { } given) return link;
        var control = Write($"at-{other.Key[..32]}.crt", Pem(given.Control));
        Write(Path.GetFileName(MeshTls.BulkPath(control)), Pem(given.Bulk));
        var tls = new MeshTls(control, key, Write($"{other.Key[..32]}-ca.crt", Pem(other.Facts.Authority)));
        return link with { Tls = tls };
    }

    private static string Pem(ReadOnlyMemory<byte> certificate) => PemEncoding.WriteString("CERTIFICATE", certificate.Span) + "\n";

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.Now, name);
        if (_written.GetValueOrDefault(path) == text) return path;
        path = _folder.Write(name, text);
        _written[path] = text;
        HaveChanged = true;
        return path;
    }
}
