using System.Collections.Immutable;

namespace Cheops.Proto.Scopes;

/// <summary>The word that encloses a whole location. It says what a change does at those sites, and nothing about reads.</summary>
public enum ScopeMode
{
    /// <summary>No word.</summary>
    Plain,
    /// <summary><c>deep(…)</c>: the sites also get what the resource needs.</summary>
    Deep,
    /// <summary><c>only(S)</c>: the change is meant for that site's replica alone.</summary>
    Only,
}

/// <summary>Gives one service its location.</summary>
/// <param name="Service">The service, <see cref="AnyOther"/>, or <see cref="Addressed"/>.</param>
/// <param name="Location">Where the service's part of the workflow is to run.</param>
/// <param name="Mode">The word that encloses the location.</param>
public sealed record Binding(string Service, Location Location, ScopeMode Mode = ScopeMode.Plain)
{
    /// <summary><c>*</c>: every service that the scope does not name.</summary>
    public const string AnyOther = "*";

    /// <summary>The service that was addressed: what a bare location binds.</summary>
    public const string Addressed = "";
}

/// <summary>
/// What a request asks for: which location for which service (docs/scopes.md). Immutable, compared by structure;
/// made by <see cref="ScopeParser"/>.
/// </summary>
/// <param name="Bindings">One or more, no service twice; a bare location is one binding of the addressed service.</param>
public sealed record Scope(ImmutableArray<Binding> Bindings)
{
    private string? _text;

    // Each workflow keeps its scope for a minute. With this, the requests of one scope share it and its text.
    private Scope? _bound;

    /// <summary>Whether <c>fastest</c> stands anywhere in it.</summary>
    public bool HasFastest { get; } = Bindings.Any(static binding => binding.Location.FastestParts().Any());

    /// <summary>Whether <c>each</c> stands anywhere in it.</summary>
    public bool HasEach { get; } = Bindings.Any(static binding => binding.Location.HasEach);

    /// <summary>Whether <c>sites(…)</c> stands anywhere in it.</summary>
    public bool HasLabels { get; } = Bindings.Any(static binding => binding.Location.HasLabels);

    /// <summary>Whether <c>deep</c> or <c>only</c> stands anywhere in it.</summary>
    public bool HasMode { get; } = Bindings.Any(static binding => binding.Mode != ScopeMode.Plain);

    /// <summary>Whether the scope is a bare location, which binds only the service that was addressed.</summary>
    public bool IsBare => Bindings.Length == 1 && Bindings[0].Service.Length == 0;

    /// <summary>Whether <c>here</c> stands anywhere in it.</summary>
    public bool MentionsHere
    {
        get
        {
            foreach (var binding in Bindings)
            {
                if (binding.Location.MentionsHere)
                    return true;
            }

            return false;
        }
    }

    /// <summary>The location for a service: its own binding, else that of <c>*</c>, else null (where the request is).</summary>
    /// <param name="service">The service of the request at hand.</param>
    /// <param name="addressed">Whether it is the one the client addressed, to which a bare location belongs.</param>
    public Location? LocationOf(string service, bool addressed = true) => BindingOf(service, addressed)?.Location;

    /// <summary>The word that encloses the <see cref="LocationOf"/> a service.</summary>
    public ScopeMode ModeOf(string service, bool addressed = true) => BindingOf(service, addressed)?.Mode ?? ScopeMode.Plain;

    private Binding? BindingOf(string service, bool addressed)
    {
        Binding? other = null;
        foreach (var binding in Bindings)
        {
            if (binding.Service == service || (addressed && binding.Service.Length == 0))
                return binding;
            if (binding.Service == Binding.AnyOther)
                other = binding;
        }

        return other;
    }

    /// <summary>The same scope with another location for one service.</summary>
    public Scope With(string service, Location location) =>
        new([.. Bindings.Where(binding => binding.Service != service), new Binding(service, location, ModeOf(service, addressed: false))]);

    /// <summary>The same scope with <c>here</c> replaced by the site where the request came in, so that it can travel.</summary>
    public Scope WithHere(string site)
    {
        if (!MentionsHere)
            return this;
        var bindings = ImmutableArray.CreateBuilder<Binding>(Bindings.Length);
        foreach (var binding in Bindings)
            bindings.Add(binding with { Location = binding.Location.WithHere(site) });
        return new Scope(bindings.MoveToImmutable());
    }

    /// <summary>
    /// The scope as it belongs to a workflow: a bare location is bound to the service that was addressed, so that it
    /// does not spread to the services that one calls, and <c>here</c> is replaced.
    /// </summary>
    public Scope Resolve(string addressedService, string here)
    {
        var scope = WithHere(here);
        if (!scope.IsBare) return scope;
        var binding = scope.Bindings[0] with { Service = addressedService };
        return _bound is { } bound && bound.Bindings[0] == binding ? bound : _bound = new Scope([binding]);
    }

    /// <inheritdoc/>
    public bool Equals(Scope? other) => other is not null && Bindings.AsSpan().SequenceEqual(other.Bindings.AsSpan());

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = new HashCode();
        foreach (var binding in Bindings)
            hash.Add(binding);
        return hash.ToHashCode();
    }

    /// <summary>The canonical text; parsing it gives an equal scope. Made once.</summary>
    public override string ToString() => _text ??= ScopePrinter.Print(this);
}
