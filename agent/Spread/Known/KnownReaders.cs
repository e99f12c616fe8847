using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Known;

/// <summary>
/// Tells who may read what another site has told of a resource, when that site cannot say so itself: 1. where a service decides by the user alone, whoever
/// is let ask here; 2. where things belong to projects, the project for which it was made; 3. where a credential may mean anything, nobody.
/// </summary>
/// <param name="tokens">Tells for which project a token is.</param>
internal sealed class KnownReaders(TokenUsers tokens)
{
    /// <summary>Nobody may.</summary>
    public const string Nobody = "-";

    private const string Anybody = "";

    /// <summary>Among whom the client of a request is.</summary>
    public async ValueTask<string> OfAsync(PlannedRequest request)
    {
        var head = request.Exchange.Request;
        if (request.Profile.Identity == IdentityRule.FrontProxy) return Anybody;
        if (request.Profile.Identity == IdentityRule.PassCredential) return HasCredential(head) ? Nobody : Anybody;
        try
        {
            var names = await tokens.FindProjectAsync(request.Profile.Rules.Identity, head, CancellationToken.None);
            return names is [{ Length: > 0 } project, ..] ? project : Nobody;
        }
        catch (IOException)
        {
            return Nobody;
        }
    }

    /// <summary>Whether who is one of <paramref name="client"/> may read what is for <paramref name="readers"/>.</summary>
    public static bool May(string client, string readers) => client != Nobody && client == readers;

    private static bool HasCredential(RequestHead head)
    {
        foreach (ref readonly var line in head.Fields)
        {
            if (CredentialNames.Has(Encoding.ASCII.GetString(head.Name(line)))) return true;
        }

        return false;
    }
}
