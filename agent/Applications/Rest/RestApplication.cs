namespace Cheops.Agent.Applications.Rest;

/// <summary>The rules for a REST service of which only conventions are known.</summary>
public static class RestApplication
{
    /// <summary>The conventions that no particular application owns. A new application builds its rules on these.</summary>
    public static ApplicationRules Plain { get; } = new()
    {
        Fields = new FieldConventions
        {
            Ids = FieldConventions.Paths("id", "uuid"),
            SelfLinks = FieldConventions.Paths("url", "self", "href", "uri", "selfLink", "links.self", "_links.self.href"),
            Addresses = FieldConventions.Paths("number", "iid", "uuid", "_id", "slug", "key", "name", "username", "login", "code"),
            Identities = FieldConventions.Paths("created_at", "createdAt"),
            CreationTimes = FieldConventions.Paths("created_at", "createdAt", "created"),
            Timestamps = FieldConventions.Paths("created_at", "updated_at", "createdAt", "updatedAt", "created", "updated"),
            Lists = ["items", "results", "data", "rows"],
        },
        Resources = new RestResources(),
        Writes = new RestWrites(),
    };

    /// <summary>
    /// The default rules: <see cref="Plain"/>, and on top of it the rules of other applications as guesses. All guesses are added here.
    /// </summary>
    /// <remarks>
    /// The guesses are tried on every service that gets the default, whatever its profile says. Users' own profiles rely on them: a copy of
    /// a built-in profile under another name is one example. The identities that they find are stored with replicants, so removing a guess
    /// from an existing service makes its replicas unrecognizable.
    /// </remarks>
    public static ApplicationRules WithGuesses(params Func<ApplicationRules, ApplicationRules>[] guesses) =>
        guesses.Aggregate(Plain, static (rules, addTo) => addTo(rules));
}
