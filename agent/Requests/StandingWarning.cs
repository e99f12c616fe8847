using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;

namespace Cheops.Agent.Requests;

/// <summary>A warning that all responses get for as long as its cause lasts.</summary>
/// <param name="site">This site.</param>
internal sealed class StandingWarning(string site)
{
    private volatile string? _text;

    /// <summary>Null while there is no cause.</summary>
    public string? Text
    {
        get => _text;
        set => _text = value;
    }

    public void AddTo(Exchange exchange)
    {
        if (_text is { } text) exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(site, text));
    }
}
