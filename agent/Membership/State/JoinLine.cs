using System.Buffers.Text;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Membership.State;

/// <summary>The line that an invitation is: all that a newcomer needs to enter, once. Whoever has it is taken for the newcomer.</summary>
internal sealed record JoinLine
{
    /// <summary>What it begins with.</summary>
    public const string Prefix = "cheops1-";

    // No digit of Base64url.
    private const char Separator = '.';

    private const int CheckSize = 4;

    /// <summary>The invitation's id.</summary>
    public required string Id { get; init; }

    /// <summary>The site that is invited, or the pattern of the names of many.</summary>
    public required string Site { get; init; }

    /// <summary>Who invites.</summary>
    public required string Inviter { get; init; }

    /// <summary>Where the inviter is reached, the best first.</summary>
    public required ImmutableArray<string> Addresses { get; init; }

    /// <summary>The inviter's key (<see cref="SiteEntry.Key"/>).</summary>
    public required string InviterKey { get; init; }

    /// <summary>The certificate with which the newcomer enters, in DER.</summary>
    public required ReadOnlyMemory<byte> Certificate { get; init; }

    /// <summary>Its private key: the number alone, since the certificate has the public one.</summary>
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>The site behind NAT for which the inviter takes the newcomer; empty for none.</summary>
    public string AskedBy { get; init; } = "";

    /// <summary>The same invitation at another site, which is asked when this one does not answer; null for none.</summary>
    public JoinLine? Else { get; init; }

    /// <summary>The sites at which it is good, the first one first.</summary>
    public IEnumerable<JoinLine> All => Else is null ? [this] : Else.All.Prepend(this);

    /// <summary>Why a site of this name cannot join with the line; null when it can.</summary>
    public string? MistakeFor(string site) => SiteNames.Fits(site, Site) ? null
        : SiteNames.IsPattern(Site)
            ? $"the invitation is for names like {Site}, but this site is called {site}. Change its host name, or set CHEOPS_SITE"
        : $"the invitation is for {Site}, but this site is called {site} (CHEOPS_SITE). "
            + $"Run 'cheops invite {site}' at {Inviter}, or set CHEOPS_SITE={Site}";

    /// <summary>Never the line itself, so that it gets into no log.</summary>
    public override string ToString() => $"an invitation for {Site} from {Inviter}";

    /// <summary>The line.</summary>
    public string Text() => Prefix + string.Join(Separator, All.Select(one => one.Coded()));

    private string Coded()
    {
        var writer = new EntryWriter().Text(Id).Text(Site).Text(Inviter).Texts(Addresses).Bytes(Convert.FromHexString(InviterKey))
            .Bytes(Certificate.Span).Bytes(Key.Span);
        var content = (AskedBy.Length > 0 ? writer.Text(AskedBy) : writer).Written.Span;
        return Base64Url.EncodeToString([.. SHA256.HashData(content).AsSpan(0, CheckSize), .. content]);
    }

    /// <summary>Reads a line, as people paste it: with quotes around it, or broken in the middle.</summary>
    /// <param name="text">The text.</param>
    /// <param name="line">The line; null when it is none.</param>
    /// <returns>Null when it is one; else what is wrong, without showing it.</returns>
    public static string? TryRead(string text, out JoinLine? line)
    {
        line = null;
        if (text.Length > Bounds.JoinLineLengthMax) return "the text is too long to be an invitation";
        var whole = string.Concat(text.Where(c => !char.IsWhiteSpace(c) && c is not ('\'' or '"')));
        if (whole.Length == 0) return "the invitation is empty. To get one, run 'cheops invite SITE' at a site of the mesh";
        if (!whole.StartsWith(Prefix, StringComparison.Ordinal))
            return $"this is not an invitation, which begins with {Prefix} (run 'cheops invite SITE' at a site of the mesh to get one)";
        foreach (var part in whole[Prefix.Length..].Split(Separator).Reverse())
        {
            if (TryDecode(part, line, out line) is { } mistake) return mistake;
        }

        return null;
    }

    private static string? TryDecode(string text, JoinLine? next, out JoinLine? line)
    {
        line = null;
        const string Damaged = "the invitation is incomplete or damaged. Copy the whole line again";
        if (!Base64Url.IsValid(text)) return Damaged;
        var bytes = Base64Url.DecodeFromChars(text).AsMemory();
        if (bytes.Length <= CheckSize
            || !SHA256.HashData(bytes.Span[CheckSize..]).AsSpan(0, CheckSize).SequenceEqual(bytes.Span[..CheckSize]))
            return Damaged;
        var reader = new EntryReader(bytes[CheckSize..]);
        var read = new JoinLine
        {
            Id = reader.Text(32),
            Site = reader.Text(Bounds.SiteNameLengthMax),
            Inviter = reader.Text(Bounds.SiteNameLengthMax),
            Addresses = [.. reader.Texts(Bounds.SiteAddressesMax, SiteEntry.AddressLengthMax)],
            InviterKey = Convert.ToHexStringLower(reader.Bytes(32).Span),
            Certificate = reader.Bytes(Bounds.SiteEntrySizeMax),
            Key = reader.Bytes(Bounds.SiteEntrySizeMax),
            AskedBy = reader.IsWhole ? "" : reader.Text(Bounds.SiteNameLengthMax),
            Else = next,
        };
        if (!reader.IsWhole || !(ScopeParser.IsName(read.Site) || SiteNames.IsPattern(read.Site))
            || read.Addresses.IsEmpty || read.Addresses.Any(address => HostPort.TryParse(address, out _) is not null))
            return "the invitation is from an incompatible version of Cheops. Install the same version at both sites";
        if ((SiteNames.WhyUnlinkable(read.Site) ?? SiteNames.WhyUnlinkable(read.Inviter)) is { } reason)
            return ScopeParser.IsName(read.Inviter) ? $"{reason}, and invite again" : Damaged;
        line = read;
        return null;
    }
}
