using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership.State;

/// <summary>What a site tells a newcomer that greets it, before anything is dated.</summary>
/// <param name="Time">Its clock, in milliseconds since 1970.</param>
/// <param name="Joined">The newcomer's place in the order of joining.</param>
internal sealed record Greeting(long Time, long Joined)
{
    /// <summary>Its entry, if it takes <see cref="JoinTalk.Exchange"/>; released agents do not.</summary>
    public ReadOnlyMemory<byte> Entry { get; init; }
}

/// <summary>What a newcomer is given when it is let in.</summary>
/// <param name="Catalog">All sites, or as many as fit into a message, those whose certificates it has among them.</param>
/// <param name="Certificates">For dialing those that were up.</param>
internal sealed record Welcome(Catalog Catalog, ImmutableArray<GivenCertificates> Certificates)
{
    /// <summary>The removals that the inviting site has not honoured, with their signers. A newcomer does not judge them again.</summary>
    public Catalog Declined { get; init; } = Catalog.Empty;

    /// <summary>The members that did not fit (<see cref="Honouring.ExemptionOf"/>).</summary>
    public string[] Further { get; init; } = [];

    /// <summary>The stolen and suspended keys, which a newcomer takes unjudged like the members.</summary>
    public Distrust Distrust { get; init; } = Distrust.None;
}

/// <summary>
/// The talk between a newcomer and the site that takes it: <c>greet</c>, then <c>enter</c> with the newcomer's entry. An answer is 0 and
/// why not, or 1 and what was asked for.
/// </summary>
internal static class JoinTalk
{
    public const string Greet = "greet";
    public const string Enter = "enter";

    /// <summary>As <see cref="Enter"/>, with certificates by which the site dials the newcomer: it may move at any time.</summary>
    public const string Exchange = "exchange";

    /// <summary>What a site that is not linked asks: why. It sends its entry, which releases neither send nor read.</summary>
    public const string Sites = "sites";

    // A refusal has only its text, and released agents send these words too.
    private const string NotNow = " cannot take it in now: ";

    /// <summary>A refusal that is not about the invitation or the newcomer, as on a full disk.</summary>
    public static ReadOnlyMemory<byte> Postpone(string site, string why) => Refuse(Postponement(site, why));

    /// <summary>The text of <see cref="Postpone"/>.</summary>
    public static string Postponement(string site, string why) => site + NotNow + why;

    /// <summary>Whether a refusal is one of <see cref="Postpone"/>.</summary>
    public static bool IsPostponed(string site, string refusal) => refusal.StartsWith(site + NotNow, StringComparison.Ordinal);

    /// <summary>A refusal as the newcomer shows it.</summary>
    public static string Worded(string site, string refusal) =>
        IsPostponed(site, refusal) ? $"{site} cannot admit this site now: {refusal[(site.Length + NotNow.Length)..]}" : refusal;

    public static ReadOnlyMemory<byte> Refuse(string why) => new EntryWriter().Byte(0).Text(why).Written;

    public static ReadOnlyMemory<byte> Answer(Greeting greeting) =>
        new EntryWriter().Byte(1).Number(greeting.Time).Number(greeting.Joined).Bytes(greeting.Entry.Span).Written;

    public static ReadOnlyMemory<byte> Answer(Welcome welcome)
    {
        var writer = welcome.Catalog.Write(new EntryWriter().Byte(1)).Small(welcome.Certificates.Length);
        foreach (var one in welcome.Certificates) one.Write(writer);
        welcome.Catalog.WriteDeeds(writer);
        welcome.Declined.WriteDeeds(welcome.Declined.Write(writer)).Texts(welcome.Further);
        if (!welcome.Distrust.IsEmpty) writer.Texts([.. welcome.Distrust.Stolen]).Texts([.. welcome.Distrust.Suspended]);
        return writer.Written;
    }

    /// <summary>Reads an answer to <see cref="Greet"/>; null when it is none.</summary>
    public static Greeting? ReadGreeting(ReadOnlyMemory<byte> answer, out string refusal)
    {
        var reader = Begin(answer, out refusal);
        var greeting = new Greeting(reader.Number(), reader.Number());
        if (!reader.IsWhole) greeting = greeting with { Entry = reader.Bytes(2 * Bounds.SiteEntrySizeMax) };
        return reader.Failed || refusal.Length > 0 ? null : greeting;
    }

    /// <summary>Reads an answer to <see cref="Enter"/>; null when it is none.</summary>
    public static Welcome? ReadWelcome(ReadOnlyMemory<byte> answer, out string refusal)
    {
        var reader = Begin(answer, out refusal);
        if (refusal.Length > 0) return null;
        var catalog = Catalog.Read(ref reader);
        var certificates = ImmutableArray.CreateBuilder<GivenCertificates>();
        for (var left = reader.Count(Bounds.MembersMax); left > 0; left--) certificates.Add(GivenCertificates.Read(ref reader));
        var welcome = new Welcome(catalog.ReadDeeds(ref reader), certificates.ToImmutable());
        if (reader.IsWhole) return welcome;
        welcome = welcome with { Declined = Catalog.Read(ref reader).ReadDeeds(ref reader), Further = reader.Texts(Bounds.MembersMax, 32) };
        if (!reader.IsWhole)
            welcome = welcome with { Distrust = Distrust.None.With(reader.Texts(Bounds.DeedsMax, 32), reader.Texts(Bounds.DeedsMax, 32)) };
        return reader.Failed ? null : welcome;
    }

    public static ReadOnlyMemory<byte> AskExchange(SiteEntry own, GivenCertificates given) =>
        new EntryWriter().Bytes(own.Written.Span).Bytes(given.Write(new EntryWriter()).Written.Span).Written;

    /// <summary>Reads the newcomer's entry in <see cref="Enter"/> or <see cref="Exchange"/>; null when there is none.</summary>
    public static SiteEntry? ReadEntry(string what, ReadOnlyMemory<byte> question, out ReadOnlyMemory<byte> certificates)
    {
        certificates = default;
        if (what != Exchange) return what == Enter ? SiteEntry.Read(question) : null;
        var reader = new EntryReader(question);
        var entry = reader.Bytes(2 * Bounds.SiteEntrySizeMax);
        certificates = reader.Bytes(3 * Bounds.SiteEntrySizeMax);
        return reader.Failed ? null : SiteEntry.Read(entry);
    }

    private static EntryReader Begin(ReadOnlyMemory<byte> answer, out string refusal)
    {
        var reader = new EntryReader(answer);
        refusal = reader.Byte() == 0 ? reader.Text(4096) : "";
        return reader;
    }
}
