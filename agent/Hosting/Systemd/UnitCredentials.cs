using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>The files that systemd reads as root, and shows to the unit alone below <c>/run/credentials</c> while it runs.</summary>
internal sealed class UnitCredentials(UnitFile unit)
{
    private static readonly string[] Stores = ["/etc/credstore", "/run/credstore", "/usr/lib/credstore"];

    private IEnumerable<(string Id, string Source, SettingLine Line)> Loaded => unit.Lines("LoadCredential", "LoadCredentialEncrypted")
        .Select(static line => (Id: line.Value.Split(':')[0], Source: line.Value.Split(':', 2)[^1], line)).Reverse()
        .DistinctBy(static one => one.Id);

    public IEnumerable<string> Ids => Loaded.Select(static one => one.Id);

    public static bool Has(string path) => Sandbox.IsWithin(path, "/run/credentials");

    /// <summary>Whether the unit gets a credential at a path.</summary>
    public bool Gives(string path) => IdOf(path) is { } id && (IsSet(id) || Loaded.Any(one => one.Id == id) || SourceOf(path) is not null
        || unit.Lines("ImportCredential").Exists(line => line.Value.Split(':')[^1] is var name
            && (name.EndsWith('*') ? id.StartsWith(name[..^1], StringComparison.Ordinal) : id == name)));

    /// <summary>The file of which a credential is a plain copy; null when there is none that this process sees.</summary>
    public string? SourceOf(string path)
    {
        if (IdOf(path) is not { } id) return null;
        return Loaded.Where(static one => one.Line.Name == "Service.LoadCredential").SelectMany(one =>
            one.Id == id ? PlacesOf(one.Source)
            : id.StartsWith(one.Id + "_", StringComparison.Ordinal) ? [Path.Join(one.Source, id[(one.Id.Length + 1)..])]
            : []).FirstOrDefault(static file => FileFacts.Of(PathWalk.Real(file)) is { IsRegular: true });
    }

    /// <summary>The file that a credential is loaded from; null when no line names one.</summary>
    public (string Path, bool IsEncrypted)? FileOf(string id)
    {
        var source = Loaded.FirstOrDefault(one => one.Id == id && one.Line.Name == "Service.LoadCredentialEncrypted").Source;
        var file = source is null ? SourceOf($"{UnitFile.Credentials}/{id}")
            : source.StartsWith('/') ? source
            : Stores.Select(static store => $"{store}.encrypted").Concat(Stores).Select(store => Path.Join(store, source))
                .FirstOrDefault(File.Exists);
        return file is null ? null : (file, source is not null);
    }

    /// <summary>The lines whose file is missing, so that the unit does not start.</summary>
    public IEnumerable<SettingMistake> Mistakes() => Loaded
        .Where(one => one.Source.StartsWith('/') && !IsSet(one.Id) && new PathWalk(one.Source, null, null).IsMissing)
        .Select(static one => new SettingMistake(
            UnitFile.Name,
            $"{one.Source}, the file of its credential {Shown.Of(one.Id)}, does not exist; put it there, or correct this line")
        {
            Place = one.Line.Place,
        });

    /// <summary>The lines that hand a file to the unit.</summary>
    public static string[] Loading(string id, string source) =>
        DropIn.Adding("Service", $"LoadCredential={id}:{source}".Replace("%", "%%"));

    private static string? IdOf(string path) => Path.GetDirectoryName(path) == UnitFile.Credentials ? Path.GetFileName(path) : null;

    private static IEnumerable<string> PlacesOf(string source) =>
        source.StartsWith('/') ? [source] : Stores.Select(store => Path.Join(store, source));

    private bool IsSet(string id) => unit.Lines("SetCredential", "SetCredentialEncrypted").Exists(line => line.Value.Split(':')[0] == id);
}
