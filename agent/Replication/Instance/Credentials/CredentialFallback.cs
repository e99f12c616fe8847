using System.Globalization;
using Cheops.Agent.Applications;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>
/// Chooses another credential for an operation after this site's service has refused the user's (401). No user gains a right by it that
/// this site does not give them.
/// </summary>
/// <remarks>
/// The choices, in order:
/// <list type="number">
/// <item>The expired token beside a service token, while this site's identity service would still remember its revocation.</item>
/// <item>Another token of the same user and project, from a later operation.</item>
/// <item>The site's own credential for the user's project, if a person has allowed that.</item>
/// </list>
/// </remarks>
internal sealed class CredentialFallback(string site, IServiceCredentials credentials, ProfileSet profiles, TimeProvider time)
{
    private const string ByAdministrator =
        "'cheops operations retry' to execute the operation with the site's own credential, or 'skip' to drop it";

    private const string Advice = $"The operation continues when the same user changes the resource again. Or run {ByAdministrator}";

    /// <summary>Finds the caller as whom an operation is sent again.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="refused">The caller that the service has refused.</param>
    /// <param name="options">The choices beyond the first; null for none.</param>
    /// <param name="callerOf">Opens the credential that another operation has for this site.</param>
    /// <param name="cancellation">Aborts the calls to the identity service.</param>
    /// <returns>The caller; or null and the reason, for a person.</returns>
    public async Task<(Caller? Caller, string Why)> FindAsync(
        Operation operation, Caller refused, FallbackOptions? options, Func<Operation, Caller> callerOf, CancellationToken cancellation)
    {
        var service = operation.Replicant.Service;
        if (!credentials.Has(service)) return (null, credentials.WhyNone(service));
        var mayUseSiteCredential = options is { MayUseSiteCredential: true };
        try
        {
            var token = TokenOf(service, refused);
            if (!credentials.KnowsUsers(service) || token.Length == 0)
            {
                return mayUseSiteCredential
                    ? (await SiteCallerAsync(service, cancellation), "")
                    : (null, $"{site} refuses the user's credential. Run {ByAdministrator}");
            }

            var user = await credentials.FindUserAsync(service, token, cancellation);
            if (user is not null)
            {
                if (WhyNotDelegated(user, operation) is null) return (await DelegateAsync(service, refused, cancellation), "");
                if (options is not null && await FindNewerAsync(user, operation, token, options, callerOf, cancellation) is { } newer)
                    return (newer, "");
            }

            var reason = user is null
                ? $"the identity service of {site} does not know the user's token: the token was revoked, or the user does not exist there"
                : WhyNotDelegated(user, operation);
            if (!mayUseSiteCredential) return (null, $"{reason}. {Advice}");

            // An update or a deletion keeps the resource's owner. A new resource belongs to the project of the credential.
            if (operation.Kind != OperationKind.Create) return (await SiteCallerAsync(service, cancellation), "");
            if (user is { Project.Length: > 0 })
                return (Caller.Site(await credentials.GetForAsync(service, user.Project, cancellation)), "");
            var advice = "Create the resource by hand and run 'cheops operations done', or run 'cheops operations skip'";
            return (null, $"{reason}. With the credential of {site}, the new resource would have the wrong owner. {advice}");
        }
        catch (IOException e)
        {
            return (null, e.Message);
        }
    }

    // Null when the user's token may be sent beside a service token.
    private string? WhyNotDelegated(UserToken user, Operation operation)
    {
        var now = time.GetUtcNow();
        if (user.IsRestricted)
            return "the user's token is restricted to some requests, "
                + "and the service does not check that restriction once the token has expired";
        var identity = IdentityOf(operation.Replicant.Service);
        if (identity.WhyNotDelegated(operation.Method, operation.Target, operation.Body) is { } reason) return reason;
        return now <= user.CarriedUntil ? null : string.Create(
            CultureInfo.InvariantCulture,
            $"the user's token expired at {user.ExpiresAt.UtcDateTime:u}, which is too long ago to be sure that it was not revoked");
    }

    private async Task<Caller?> FindNewerAsync(
        UserToken user,
        Operation operation,
        string refusedToken,
        FallbackOptions options,
        Func<Operation, Caller> callerOf,
        CancellationToken cancellation)
    {
        var service = operation.Replicant.Service;
        var checkedTokens = new HashSet<string>(StringComparer.Ordinal) { refusedToken };
        foreach (var successor in await options.ReadSuccessorsAsync())
        {
            var caller = callerOf(successor) with { Query = [] };
            if (caller.AsFrontProxy || TokenOf(service, caller) is not { Length: > 0 } token || !checkedTokens.Add(token)) continue;
            if (await credentials.FindUserAsync(service, token, cancellation) is not { IsRestricted: false } holder) continue;
            if (holder.User != user.User || holder.Project != user.Project) continue;
            if (time.GetUtcNow() < holder.ExpiresAt) return caller;
            if (WhyNotDelegated(holder, operation) is null) return await DelegateAsync(service, caller, cancellation);
        }

        return null;
    }

    private async Task<Caller> SiteCallerAsync(string service, CancellationToken cancellation) =>
        Caller.Site(await credentials.GetAsync(service, default, cancellation));

    private async Task<Caller> DelegateAsync(string service, Caller user, CancellationToken cancellation) =>
        user with { Headers = IdentityOf(service).Delegate(user.Headers, await credentials.GetAsync(service, default, cancellation)) };

    private string TokenOf(string service, Caller caller) =>
        profiles.For(service).Rules.Identity is { } identity ? HeaderLines.ValueOf(caller.Headers.Span, identity.TokenHeader) : "";

    // Only a service with an identity provider has tokens, so there is one wherever a token was found.
    private IIdentityProvider IdentityOf(string service) => profiles.For(service).Rules.Identity!;
}
