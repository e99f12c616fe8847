namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>A resource as its user knows it.</summary>
/// <param name="Name">What tells it from the others of its day.</param>
/// <param name="Value">What a change sets.</param>
/// <param name="Actions">How often the action was executed on it.</param>
internal sealed record Thing(string Name, string Value, int Actions = 0)
{
    public override string ToString() => $"{Name}={Value}{new string('!', Actions)}";
}

/// <summary>
/// A day's requests to one kind of resource, as the application's clients send them. Each day has a place of its own at every site,
/// such as a repository or a bucket.
/// </summary>
internal abstract class Day
{
    /// <summary>The name of that place.</summary>
    protected string Place { get; } = "d" + Guid.NewGuid().ToString("N")[..10];

    /// <summary>Whether a site accepts a change of what it lacks, so that <c>;</c> never goes on to the next.</summary>
    public virtual bool AcceptsAnyChange => false;

    /// <summary>Whether the profile has the place for the resource, so that <c>&amp;</c> replicates all that is in it.</summary>
    public bool IsPlaceReplicated { get; init; }

    /// <summary>Whether the kind has an action.</summary>
    public virtual bool HasAction => true;

    /// <summary>Whether a create of a name that Site2 has already is tried too. Such a service refuses it within a 2xx.</summary>
    public virtual bool HasUniqueNames => false;

    /// <summary>Whether a list may show a replicant once for each site, under a warning, since nothing says that they are one.</summary>
    public virtual bool MayRepeatReplicants => false;

    /// <summary>Whether the list is also a document, which <see cref="SaveAsync"/> writes back.</summary>
    public virtual bool HasDocument => false;

    /// <summary>Makes the day's place by each of these callers.</summary>
    public virtual Task PrepareAsync(Caller[] sites) => Task.CompletedTask;

    /// <summary>Takes away what would be in the next day's lists.</summary>
    public virtual Task ClearAsync(Caller site) => Task.CompletedTask;

    /// <returns>The path that a client takes for the new resource's.</returns>
    public abstract Task<string> CreateAsync(Caller caller, Thing thing);

    public abstract Task<Thing> ReadAsync(Caller caller, string path);

    /// <returns>The resource's path afterwards.</returns>
    public abstract Task<string> ChangeAsync(Caller caller, string path, Thing changed);

    /// <returns>The resource's path afterwards.</returns>
    public virtual Task<string> ActAsync(Caller caller, string path) => throw new NotSupportedException();

    public abstract Task DeleteAsync(Caller caller, string path);

    /// <summary>Reads all resources as one document, and saves that unchanged.</summary>
    public virtual Task SaveAsync(Caller caller) => throw new NotSupportedException();

    /// <summary>The name and path of each element, of all pages.</summary>
    public abstract IAsyncEnumerable<(string Name, string Path)> ListAsync(Caller caller);

    /// <summary>All that a site has in the day's place.</summary>
    public virtual async Task<List<Thing>> HeldAsync(Caller site)
    {
        var held = new List<Thing>();
        await foreach (var (_, path) in ListAsync(site)) held.Add(await ReadAsync(site, path));
        return held;
    }
}
