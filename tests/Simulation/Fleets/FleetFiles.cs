using System.Text;
using System.Text.RegularExpressions;
using Cheops.Store;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>The files of a site's labels and fleets. They outlive its agent, and each is durable once it is written.</summary>
internal sealed class FleetFiles(DiskCondition disk)
{
    private readonly Dictionary<string, SmallFiles> _folders = [];
    private (int Left, Action Then)? _failure;

    public bool IsFull { get; set; }

    /// <summary>Told of each client's value that a file gets.</summary>
    public Action<string>? Storing { get; set; }

    public SmallFiles In(string folder) => _folders.GetValueOrDefault(folder) ?? (_folders[folder] = new(null) { ToStored = Admit });

    /// <summary>Lets some writes succeed and all later ones fail, and tells of the first failure.</summary>
    public void FailAfter(int writes, Action then) => _failure = (writes, then);

    /// <summary>Ends <see cref="FailAfter"/>.</summary>
    public void Mend() => _failure = null;

    public FleetFiles Copy()
    {
        var copy = new FleetFiles(disk);
        foreach (var (folder, files) in _folders)
        {
            foreach (var name in files.Names) copy.In(folder).Write(name, files.Read(name));
        }

        return copy;
    }

    private byte[] Admit(byte[] content)
    {
        if (_failure is var (left, then))
        {
            _failure = (left - 1, then);
            if (left == 0) then();
            if (left <= 0) throw new IOException("the machine is losing its power");
        }

        disk.Admit(content);
        if (IsFull) throw new IOException("no space is left on the device");
        foreach (var value in Regex.Matches(Encoding.Latin1.GetString(content), @"write\d+(?="")").Select(match => match.Value).Distinct())
            Storing?.Invoke(value);
        return content;
    }
}
