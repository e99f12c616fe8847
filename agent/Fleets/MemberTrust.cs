using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Fleets;

/// <summary>The membership of invited sites and this site's settings, as fleets use them.</summary>
/// <param name="site">This site.</param>
/// <param name="members">The membership.</param>
/// <param name="mesh">Has the settings.</param>
/// <param name="isUnproven">Whether a site's link may be one that proves no name.</param>
internal sealed class MemberTrust(string site, Members members, IMesh mesh, Func<string, bool> isUnproven) : IFleetTrust
{
    private volatile View _view = new(null, null, SitePolicy.Open, [], false, 0);

    private sealed record View(Catalog? Catalog, Distrust? Distrust, SitePolicy Policy, HashSet<string> Names, bool IsAdmin, long Version);

    /// <inheritdoc/>
    public string Site => site;

    /// <inheritdoc/>
    public string Key => members.State?.Own.Key ?? "";

    /// <inheritdoc/>
    public long Version => Now.Version;

    /// <inheritdoc/>
    public IEnumerable<string> Members => Now.Names;

    /// <inheritdoc/>
    public IEnumerable<string> Dissenting => members.NotHonouredBy;

    /// <inheritdoc/>
    public Distrust Distrust => members.State?.Distrust ?? Distrust.None;

    /// <inheritdoc/>
    public string[] LatestStolen => members.State is { Distrust.IsEmpty: false } state
        ? [.. from deed in state.Thefts(mesh.Policy).Deeds where deed.Kind == DeedKind.Stolen select Invitation.MarkOf(deed.Key)]
        : [];

    private View Now
    {
        get
        {
            var (view, state, policy) = (_view, members.State, mesh.Policy);
            if (ReferenceEquals(view.Catalog, state?.Catalog) && ReferenceEquals(view.Distrust, state?.Distrust)
                && ReferenceEquals(view.Policy, policy)) return view;

            // An entry changes at each start of its site, which changes nothing here.
            var known = state?.Catalog.Members.Where(member => NameOf(member.Key) is not null).ToList() ?? [];
            var isAdmin = state is not null && members.IsAdmin(state, policy);
            var version = known.Aggregate(
                (isAdmin ? 1L : 2L) + ((long)RuntimeHelpers.GetHashCode(policy) << 2) + ((long)Distrust.Stolen.Count << 40),
                static (sum, member) => unchecked(sum + Convert.ToInt64(member.Key[..15], 16)));
            return _view = new(state?.Catalog, state?.Distrust, policy, [.. known.Select(static one => one.Site)], isAdmin, version);
        }
    }

    /// <inheritdoc/>
    public bool HasHeardOfTheft(string mark) => members.State is not { } state || state.Distrust.Stolen.Contains(mark)
        || state.Heard.Deeds.Any(one => one.Kind == DeedKind.Stolen && Invitation.MarkOf(one.Key) == mark && IsDeclined(state, one));

    /// <inheritdoc/>
    public byte[] Sign(byte[] content) => members.Sign(content);

    /// <inheritdoc/>
    public string? NameOf(string key) => members.State is { } state && state.Catalog.Of(key) is { } member
        && (key == state.Own.Key || (!state.Catalog.IsContested(member) && member.Site != site && !state.Distrust.Has(key)))
            ? member.Site
            : null;

    /// <inheritdoc/>
    public string? SignerOf(Statement statement)
    {
        if (NameOf(statement.Signer) is not { } name || members.State?.Catalog.Of(statement.Signer) is not { } signer) return null;
        using var certificate = X509CertificateLoader.LoadCertificate(signer.Facts.Authority.Span);
        using var key = certificate.GetECDsaPublicKey();
        return key is not null && key.VerifyData(statement.Signed, statement.Signature, HashAlgorithmName.SHA256) ? name : null;
    }

    /// <inheritdoc/>
    public bool IsProven(string other) => Now.Names.Contains(other) && !isUnproven(other);

    /// <inheritdoc/>
    public bool IsAdmin(string other) =>
        other == site ? Now.IsAdmin : Now.Names.Contains(other) && mesh.Policy.Honours(other, isProven: true);

    /// <inheritdoc/>
    public bool MayWrite(string other, string service) =>
        other == site || mesh.Policy.GrantTo(other, isProven: true).Of(service) == Access.Write;

    // A deed may overtake its signer's entry, and is judged only with that.
    private static bool IsDeclined(MemberState state, Deed theft) => state.Heard.Of(theft.Signer) is not null;
}
