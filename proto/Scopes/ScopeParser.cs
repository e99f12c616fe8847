using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;

namespace Cheops.Proto.Scopes;

/// <summary>
/// Reads scope-lang (docs/scopes.md):
/// <code>
/// scope    = binding *( "," binding ) / place            ; with or without braces around the whole
/// binding  = service ( ":" / "/" ) place                 ; "*" as a service: every other one
/// place    = location / "deep" "(" location ")" / "only" "(" site ")" / "fleet" "(" name [ "," labels ] ")"
/// location = replic *( ";" replic )
/// replic   = cross *( ( "&amp;" / "&amp;&amp;" / "&amp;~" ) cross )      ; different operators group from the left
/// cross    = primary *( ( "%" / "+" ) primary )          ; both mean the same: a URL has to write "%" as "%25"
/// primary  = site / "around" "(" site "," duration ")" / "fastest" "(" site *( "," site ) ")" / [ "each" ] "(" location ")"
/// duration = number ( "ms" / "s" )
/// labels   = key "=" value *( "," key "=" value )        ; "sites" "(" labels ")" stands wherever a site may be "everywhere"
/// </code>
/// White space (space, tab, CR, LF) may stand between any two tokens. Names are <c>[A-Za-z][A-Za-z0-9_.-]{0,62}</c>,
/// and case matters. Length and nesting are bounded before they can cost anything; a change of operator within a
/// chain counts as one level of nesting, since it groups. A word such as <c>around</c> counts only before <c>(</c>, where no
/// site can stand, so a new word takes no name away from sites.
/// </summary>
public static class ScopeParser
{
    /// <summary>Deepest nesting of parentheses in a scope.</summary>
    internal const int ScopeDepthMax = 32;

    /// <summary>Parses a whole text. Exactly one of the two results is set.</summary>
    /// <returns>Whether it is a scope.</returns>
    public static bool TryParse(
        ReadOnlySpan<char> text, [NotNullWhen(true)] out Scope? scope, [NotNullWhen(false)] out ScopeError? error)
    {
        var parser = new Descent(text);
        scope = parser.ParseScope();
        error = parser.Error;
        if (error is not null)
            scope = null;
        return error is null;
    }

    /// <summary>Whether a text is a well-formed name of a site or a service.</summary>
    public static bool IsName(ReadOnlySpan<char> text)
    {
        if (text.IsEmpty || text.Length > Bounds.SiteNameLengthMax || !char.IsAsciiLetter(text[0]))
            return false;
        foreach (var c in text)
        {
            if (!ScopeScanner.IsNameCharacter(c))
                return false;
        }

        return true;
    }

    // Recursive descent; its depth is bounded by ScopeDepthMax. Every method returns null once an error is recorded.
    private ref struct Descent(ReadOnlySpan<char> text)
    {
        private const string AnOperator = "';', '&', '&&', '&~', '+' or the end";
        private ScopeScanner _scanner = new(text);
        private int _depth;

        public ScopeError? Error => _scanner.Error;

        public Scope? ParseScope()
        {
            if (!_scanner.CheckLength())
                return null;
            if (_scanner.AtEnd)
                return Fail<Scope>(ScopeErrorKind.Empty, "a site such as Site1, or services with sites, as in glance: Site1, nova: Site2");
            var braces = _scanner.Take('{');
            var scope = StartsBinding() ? ParseBindings() : ParseBare();
            if (scope is null)
                return null;
            if (braces && !_scanner.Take('}'))
                return Fail<Scope>(ScopeErrorKind.Unexpected, "an operator, ',' or '}'");
            if (!_scanner.AtEnd)
                return FailAfter(scope);
            return scope;
        }

        private readonly bool StartsBinding()
        {
            var ahead = _scanner;
            return (ahead.Take('*') || !ahead.TakeName().IsEmpty) && (ahead.Peek is ':' or '/');
        }

        private Scope? ParseBare() => ParsePlace(Binding.Addressed) is { } binding ? new Scope([binding]) : null;

        private Scope? ParseBindings()
        {
            var bindings = ImmutableArray.CreateBuilder<Binding>(2);
            do
            {
                if (ParseBinding(bindings) is not { } binding)
                    return null;
                bindings.Add(binding);
            }
            while (_scanner.Take(','));
            return new Scope(bindings.DrainToImmutable());
        }

        private Binding? ParseBinding(ImmutableArray<Binding>.Builder before)
        {
            _scanner.SkipSpace();
            var column = _scanner.Column;
            var service = ParseService();
            if (service is null)
                return null;
            foreach (var other in before)
            {
                if (other.Service == service)
                {
                    _scanner.Fail(ScopeErrorKind.ServiceBoundTwice, column, $"'{service}' a second time", "each service bound once");
                    return null;
                }
            }

            if (!_scanner.Take(':') && !_scanner.Take('/'))
                return Fail<Binding>(ScopeErrorKind.BareBesideBindings,
                    $"':' after '{service}', since each part between commas begins with a service");
            return ParsePlace(service);
        }

        private Binding? ParsePlace(string service)
        {
            var ahead = _scanner;
            var word = ahead.TakeName();
            if (word is "fleet" && ahead.Peek == '(')
            {
                _scanner = ahead;
                return ParseFleet() is { } fleet ? new Binding(service, fleet) : null;
            }

            var mode = word switch { "deep" => ScopeMode.Deep, "only" => ScopeMode.Only, _ => ScopeMode.Plain };
            if (mode == ScopeMode.Plain || ahead.Peek != '(')
                return ParseLocation() is { } plain ? new Binding(service, plain) : null;
            _scanner = ahead;
            if ((mode == ScopeMode.Deep ? ParseParenthesized() : ParseOnly()) is not { } location)
                return null;
            return _scanner.Peek is ';' or '&' or '%' or '+'
                ? Fail<Binding>(ScopeErrorKind.Unexpected, $"no operator: {EnclosesAll(ScopePrinter.PrintMode(mode))}")
                : new Binding(service, location, mode);
        }

        private static string EnclosesAll(string word) => $"'{word}' stands outside all operators, as in "
            + word switch { "deep" => "deep(Site1 & Site2)", "fleet" => "fleet(till, kind=shop)", _ => "only(Site2)" };

        private FleetLocation? ParseFleet()
        {
            _scanner.Take('(');
            if (ParseName("the fleet's name, as in fleet(till, kind=shop)") is not { } name) return null;
            var labels = _scanner.Take(',') ? ParseLabels()
                : _scanner.Take(')') ? Labels.None
                : Fail<Labels>(ScopeErrorKind.Unexpected, "',' or ')' after the fleet's name, as in fleet(till, kind=shop)");
            return labels is null ? null
                : _scanner.Peek is ';' or '&' or '%' or '+'
                    ? Fail<FleetLocation>(ScopeErrorKind.Unexpected, $"no operator: {EnclosesAll("fleet")}")
                : new FleetLocation(name, labels);
        }

        private SiteLocation? ParseSites()
        {
            _scanner.Take('(');
            return ParseLabels() is { } labels ? new SiteLocation(SiteLocation.EverywhereName) { Labels = labels } : null;
        }

        // It takes the closing parenthesis too.
        private Labels? ParseLabels()
        {
            var labels = Labels.None;
            do
            {
                if (ParseName("a label, such as kind=shop") is not { } key) return null;
                var column = _scanner.Column;
                if (!_scanner.Take('=')) return Fail<Labels>(ScopeErrorKind.Unexpected, $"'=' and a value after '{key}'");
                if (_scanner.TakeValue() is not { IsEmpty: false } value)
                    return Fail<Labels>(ScopeErrorKind.Unexpected, $"a value of '{key}'");
                if ((labels[key] is null ? labels.TryChange($"{key}={value}", out labels) : $"{key} once") is not { } mistake) continue;
                _scanner.Fail(ScopeErrorKind.Unexpected, column, $"the label {key}", $"other labels: {mistake}");
                return null;
            }
            while (_scanner.Take(','));

            return _scanner.Take(')') ? labels : Fail<Labels>(ScopeErrorKind.Unexpected, "',' or ')' after a label");
        }

        private SiteLocation? ParseOnly()
        {
            _scanner.Take('(');
            if (ParseName("a site or 'here', as in only(Site2)") is not { } name)
                return null;
            return _scanner.Take(')') ? SiteOf(name) : Fail<SiteLocation>(ScopeErrorKind.Unexpected, "')': only takes one site");
        }

        private string? ParseService()
        {
            if (_scanner.Take('*'))
                return Binding.AnyOther;
            return ParseName("the name of a service or '*'");
        }

        private Location? ParseLocation()
        {
            var first = ParseReplic();
            if (first is null || _scanner.Peek != ';')
                return first;
            var alternatives = ImmutableArray.CreateBuilder<Location>(2);
            alternatives.Add(first);
            while (_scanner.Take(';'))
            {
                if (ParseReplic() is not { } next)
                    return null;
                alternatives.Add(next);
            }

            return new FirstLocation(alternatives.DrainToImmutable());
        }

        private Location? ParseReplic()
        {
            var left = ParseCross();
            while (left is not null && _scanner.Peek == '&')
            {
                if (_depth + ChainLength(left) >= ScopeDepthMax)
                    return FailTooDeep();
                left = ParseRun(left);
            }

            return left;
        }

        // How often a chain that begins with this location has grouped already, with or without parentheses.
        private static int ChainLength(Location left)
        {
            var length = 0;
            for (; left is AllLocation all; left = all.Replicas[0])
                length++;
            return length;
        }

        // One run of the same operator: left op cross op cross …
        private AllLocation? ParseRun(Location left)
        {
            var replicas = ImmutableArray.CreateBuilder<Location>(2);
            replicas.Add(left);
            var replication = _scanner.TakeReplication();
            do
            {
                if (ParseCross() is not { } next)
                    return null;
                replicas.Add(next);
            }
            while (_scanner.TakeReplicationIf(replication));
            return new AllLocation(replication, replicas.DrainToImmutable());
        }

        private Location? ParseCross()
        {
            var first = ParsePrimary();
            if (first is null || _scanner.Peek is not ('%' or '+'))
                return first;
            var parts = ImmutableArray.CreateBuilder<Location>(2);
            parts.Add(first);
            while (_scanner.Take('%') || _scanner.Take('+'))
            {
                if (ParsePrimary() is not { } next)
                    return null;
                parts.Add(next);
            }

            return new SpreadLocation(parts.DrainToImmutable());
        }

        private Location? ParsePrimary()
        {
            if (_scanner.Peek == '(')
                return ParseParenthesized();
            var name = ParseName("a site, 'here', 'around(', 'fastest(' or '('");
            if (name is null)
                return null;
            if (_scanner.Peek != '(')
                return SiteOf(name);
            return name switch
            {
                "around" => ParseAround(),
                "fastest" => ParseFastest(),
                "each" => ParseParenthesized() is { } of ? new EachLocation(of) : null,
                "sites" => ParseSites(),
                "deep" or "only" or "fleet" => Fail<Location>(ScopeErrorKind.Unexpected, $"an operator: {EnclosesAll(name)}"),
                _ => Fail<Location>(
                    ScopeErrorKind.Unexpected,
                    $"an operator after '{name}': the words before '(' are 'around', 'fastest', 'each', 'sites', 'deep', "
                        + "'only' and 'fleet'"),
            };
        }

        private Location? ParseParenthesized()
        {
            if (_depth == ScopeDepthMax)
                return FailTooDeep();
            _scanner.Take('(');
            _depth++;
            var inner = ParseLocation();
            _depth--;
            if (inner is null)
                return null;
            return _scanner.Take(')') ? inner : Fail<Location>(ScopeErrorKind.Unexpected, "an operator or ')'");
        }

        private AroundLocation? ParseAround()
        {
            _scanner.Take('(');
            if (ParseName("a site or 'here'") is not { } center)
                return null;
            if (!_scanner.Take(','))
                return Fail<AroundLocation>(ScopeErrorKind.Unexpected, "',' and a round-trip time such as 10ms");
            if (!_scanner.TakeDuration(out var within))
                return null;
            if (!_scanner.Take(')'))
                return Fail<AroundLocation>(ScopeErrorKind.Unexpected, "')' after the round-trip time");
            return new AroundLocation(SiteOf(center), within);
        }

        // A level of nesting, since earlier agents get it in parentheses.
        private Location? ParseFastest()
        {
            if (_depth == ScopeDepthMax)
                return FailTooDeep();
            _scanner.Take('(');
            var sites = ImmutableArray.CreateBuilder<Location>(2);
            do
            {
                if (ParseName("a site, 'here' or 'everywhere', as in fastest(Site1, Site2)") is not { } name)
                    return null;
                if ((name == "sites" && _scanner.Peek == '(' ? ParseSites() : SiteOf(name)) is not { } site) return null;
                sites.Add(site);
            }
            while (_scanner.Take(','));
            return _scanner.Take(')')
                ? new FastestLocation(sites.DrainToImmutable())
                : Fail<Location>(ScopeErrorKind.Unexpected, "',' or ')': fastest takes only sites, as in fastest(Site1, Site2)");
        }

        private static SiteLocation SiteOf(string name) => name == SiteLocation.HereName ? SiteLocation.Here : new SiteLocation(name);

        private string? ParseName(string expected)
        {
            _scanner.SkipSpace();
            var column = _scanner.Column;
            var name = _scanner.TakeName();
            if (name.IsEmpty)
                return Fail<string>(ScopeErrorKind.Unexpected, expected);
            if (name.Length <= Bounds.SiteNameLengthMax)
                return name.ToString();
            _scanner.Fail(ScopeErrorKind.NameTooLong, column, $"a name of {name.Length} characters", $"at most {Bounds.SiteNameLengthMax}");
            return null;
        }

        private Location? FailTooDeep()
        {
            _scanner.Fail(
                ScopeErrorKind.TooDeep, _scanner.Column, "one more level of nesting",
                $"at most {ScopeDepthMax} levels of parentheses and changes of operator");
            return null;
        }

        private Scope? FailAfter(Scope scope) => scope.IsBare && _scanner.Peek is ',' or ':'
            ? Fail<Scope>(ScopeErrorKind.BareBesideBindings,
                "an operator, as in Site1 + Site2 or Site1 & Site2. Commas separate services, as in glance: Site1, nova: Site2")
            : Fail<Scope>(ScopeErrorKind.Unexpected, scope.IsBare ? AnOperator : "an operator, ',' or the end");

        private T? Fail<T>(ScopeErrorKind kind, string expected) where T : class
        {
            _scanner.FailHere(kind, expected);
            return null;
        }
    }
}
