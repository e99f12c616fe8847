using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// The asserted user who has made a resource for several sites. At a site that knows the resource, its name leads other users' reads and
/// changes to it. So each site asks its service whether this user could have created it there, also one that was away at the time.
/// </summary>
/// <param name="Via">The sites that the request had passed before the resource's own.</param>
/// <param name="Headers">The headers with the user's attributes and impersonation.</param>
internal sealed record MirrorCreator(UserIdentity User, string Via, ReadOnlyMemory<byte> Headers)
{
    /// <summary>Stands for the creator where another site names none.</summary>
    public static MirrorCreator Unnamed { get; } = new(new(Mesh.Via.Unproven, []), "", default);

    /// <summary>Encodes the user of a request; empty where the agent asserts none.</summary>
    public static ReadOnlyMemory<byte> Write(in PlannedRequest request)
    {
        if (request.User is not { } user || request.Profile.FrontProxy is not { } proxy) return default;
        var (headers, head) = (new FieldLines(), request.Exchange.Request);
        proxy.AddAttributes(headers, user);
        foreach (ref readonly var line in head.Fields)
        {
            if (proxy.IsImpersonation(Encoding.ASCII.GetString(head.Name(line)))) headers.Add(head.Name(line), head.Value(line));
        }

        return new EntryWriter().Text(user.Name).Texts(user.Groups).Text(request.Exchange.Origin.Link?.Via ?? "").Bytes(headers.Written)
            .Written;
    }

    /// <summary>Decodes what another site has sent; null when it is malformed, or has a header that says anything else.</summary>
    public static MirrorCreator? Read(ReadOnlyMemory<byte> written, IFrontProxy proxy)
    {
        const int SizeMax = Bounds.RecordedUserSizeMax;
        var reader = new EntryReader(written);
        var user = new UserIdentity(reader.Text(SizeMax), [.. reader.Texts(SizeMax, SizeMax)]);
        var (via, headers) = (reader.Text(Bounds.ViaLengthMax), reader.Bytes(SizeMax));
        var isValid = reader.IsWhole && UserNames.WhyNotCarried(user.Name, user.Groups) is null && UserNames.IsCarried(via)
            && Encoding.Latin1.GetString(headers.Span).Split("\r\n") is [.. var lines, ""] && Array.TrueForAll(lines, IsOfUser);
        return isValid ? new(user, via, headers) : null;

        bool IsOfUser(string line) => !line.AsSpan().ContainsAny('\r', '\n', '\0')
            && line.Split(':')[0] is var name && (proxy.IsImpersonation(name) || proxy.IsAttributeHeader(name));
    }
}
