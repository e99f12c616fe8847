using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// Tells who may read the state that was kept of a resource, when its site cannot say so. The state is one user's view, and goes only to
/// users whose view is no narrower.
/// </summary>
/// <remarks>
/// Where the agent asserts users, all who may read a resource get the same. Where a credential may mean anything, only the view of an
/// anonymous client is kept. Where resources belong to projects, the readers are lines, each with its end: the owner, then the roles. An
/// owner alone, as releases wrote it, says nothing of the view, and lets nobody read.
/// </remarks>
/// <param name="tokens">Tells what a token grants.</param>
internal sealed class MirrorReaders(TokenUsers tokens)
{
    /// <summary>Nobody may.</summary>
    public const string Nobody = "-";

    /// <summary>Whoever the service here does not refuse.</summary>
    public const string Anybody = "";

    /// <summary>Of those, only whom the resource's site was seen to admit: users of other sites have other names there.</summary>
    public const string Admitted = "?";

    /// <summary>The readers that have the view of a request's client.</summary>
    public async Task<string> OfAsync(PlannedRequest request)
    {
        var profile = request.Profile;
        if (profile.Identity == IdentityRule.FrontProxy) return Anybody;
        if (profile.Identity == IdentityRule.PassCredential) return CredentialsIn(request) > 0 ? Nobody : Anybody;

        // A service's token beside the user's may widen the view.
        if (CredentialsIn(request) > 1) return Nobody;
        try
        {
            var rights = await tokens.FindRightsAsync(profile.Rules.Identity, request.Exchange.Request, CancellationToken.None);
            if (rights is not [{ Length: > 0 } owner, var user, ..]) return Nobody;
            if (profile.Paths.Match(request.Exchange.Path).Resource is { IsOfUser: true }) owner += $" {user}";
            var lines = string.Concat(rights.Skip(2).Order(StringComparer.Ordinal).Prepend(owner).Select(Line));
            return Encoding.UTF8.GetByteCount(lines) <= Proto.Bounds.LocalIdSizeMax ? lines : Nobody;
        }
        catch (IOException)
        {
            return Nobody;
        }

        static string Line(string text) => text.Replace('\n', '\r') + "\n";
    }

    /// <summary>Whether a client may read what is for <paramref name="readers"/>.</summary>
    public static bool May(string client, string readers) =>
        IsOwner(client, readers) && (readers == Anybody || (HasRoles(readers) && !readers.Split('\n').Except(client.Split('\n')).Any()));

    /// <summary>Whether a 404 for a client says that the resource is gone. Services also hide what a user may not see that way.</summary>
    public static bool WouldFind(string client, string readers) => HasRoles(readers) ? May(client, readers) : IsOwner(client, readers);

    /// <summary>Whether what a client has read takes the place of the view that is kept: it does unless readers would lose it.</summary>
    public static bool Replaces(string client, string readers) =>
        readers == Nobody || (IsOwner(client, readers) && (!HasRoles(readers) || May(readers, client)));

    /// <summary>The readers after a client's change. A stranger's view, such as an administrator's, is for nobody.</summary>
    public static string After(string client, string readers) => readers == Nobody || IsOwner(client, readers) ? client : OwnerOf(readers);

    private static bool IsOwner(string client, string readers) => client != Nobody && OwnerOf(client) == OwnerOf(readers);

    private static bool HasRoles(string readers) => readers.EndsWith('\n');

    private static string OwnerOf(string readers) => readers.Split('\n')[0];

    private static int CredentialsIn(in PlannedRequest request)
    {
        var (head, count) = (request.Exchange.Request, request.Exchange.SignedIn is null ? 0 : 1);
        foreach (ref readonly var line in head.Fields)
        {
            // A browser's cookies mean nothing to a service that takes tokens.
            if (line.Known == Proto.Http.KnownField.Cookie && request.Profile.Identity != IdentityRule.PassCredential) continue;
            if (CredentialNames.Has(Encoding.ASCII.GetString(head.Name(line)))) count++;
        }

        return count;
    }
}
