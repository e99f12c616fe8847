using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Proto;

namespace Cheops.Agent.Health;

/// <summary>Something that has happened, and may have cost an acknowledged change. No later state shows that it is made good.</summary>
/// <param name="Id">The same for all incidents about one subject.</param>
/// <param name="At">When it first happened.</param>
/// <param name="Summary">The agent's own words, without any text of a service.</param>
internal sealed record Incident(string Id, DateTimeOffset At, string Summary);

/// <summary>The incidents of a site. Each stays, also over restarts, until a person dismisses it.</summary>
internal sealed class IncidentBook
{
    /// <summary>Incidents that are kept until a person dismisses them. One more stands for all beyond them.</summary>
    internal const int IncidentsMax = 100;

    /// <summary>The name of its file in the data directory.</summary>
    public const string FileName = "incidents";

    private const int IdLength = 12;

    private readonly Lock _gate = new();
    private readonly Action<string> _keep;
    private readonly TimeProvider _time;
    private bool _isUnkept;

    /// <param name="kept">The text that was kept last; empty for none.</param>
    /// <param name="keep">Keeps a text durably, or throws an <see cref="IOException"/>.</param>
    /// <param name="time">The clock.</param>
    public IncidentBook(string kept, Action<string> keep, TimeProvider time)
    {
        (_keep, _time) = (keep, time);
        if (Parse(kept) is { } incidents) All = incidents;
        else Raise(FileName, $"the file '{FileName}' was damaged, so earlier incidents are only in the agent's log");
    }

    /// <summary>The open incidents, oldest first.</summary>
    public ImmutableArray<Incident> All { get; private set; } = [];

    /// <summary>Opens an incident, unless its subject has one. It is durable on return, or as soon as the disk takes it.</summary>
    public void Raise(string subject, string summary)
    {
        lock (_gate)
        {
            if (All.Length >= IncidentsMax && !Has(subject))
                (subject, summary) = ("more", $"there are more than {IncidentsMax} incidents: the agent's log has the others");
            if (Has(subject)) return;

            (All, _isUnkept) = (All.Add(new(IdOf(subject), _time.GetUtcNow(), Quotes.Withheld(summary))), true);
            KeepUnkept();
        }
    }

    /// <summary>Ends incidents, durably.</summary>
    /// <exception cref="IOException">They stay.</exception>
    public void Dismiss(IEnumerable<Incident> incidents)
    {
        lock (_gate)
        {
            var left = All.RemoveRange(incidents);
            _keep(Print(left));
            (All, _isUnkept) = (left, false);
        }
    }

    /// <summary>Tries again to keep the incidents that the disk has not taken.</summary>
    public void KeepUnkept()
    {
        lock (_gate)
        {
            try
            {
                if (_isUnkept) _keep(Print(All));
                _isUnkept = false;
            }
            catch (IOException)
            {
                // The alert holds meanwhile, and an agent must start on a full disk too.
            }
        }
    }

    private bool Has(string subject) => IdOf(subject) is var id && All.Any(incident => incident.Id == id);

    private static string IdOf(string subject) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(subject)))[..IdLength];

    private static string Print(ImmutableArray<Incident> incidents) => string.Concat(incidents.Select(static one =>
        new JsonObject { ["id"] = one.Id, ["at"] = one.At, ["summary"] = one.Summary }.ToJsonString() + "\n"));

    private static ImmutableArray<Incident>? Parse(string text)
    {
        try
        {
            return ImmutableArray.CreateRange(text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(ParseLine));
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    private static Incident ParseLine(string line)
    {
        using var document = JsonDocument.Parse(line);
        var root = document.RootElement;
        return new(root.GetProperty("id").ToString(), root.GetProperty("at").GetDateTimeOffset(), root.GetProperty("summary").ToString());
    }
}
