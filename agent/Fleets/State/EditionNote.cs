using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>What a fleet's history has of one edition.</summary>
/// <param name="Name">The edition.</param>
/// <param name="Users">The users of its writes.</param>
/// <param name="Charts">The charts that it has changed last, each with its version.</param>
/// <param name="Changes">The number of its changes.</param>
internal sealed record EditionNote(EditionName Name, string Users, string Charts, int Changes)
{
    /// <summary>Most characters of the users, and of the charts.</summary>
    public const int TextLengthMax = 200;

    /// <summary>Whether it was stable when the next edition was signed.</summary>
    public bool WasStable { get; init; }

    public EntryWriter Write(EntryWriter writer) =>
        Name.Write(writer).Text(Users).Text(Charts).Small(Changes).Byte(WasStable ? (byte)1 : (byte)0);

    public static EditionNote Read(ref EntryReader reader) =>
        new(EditionName.Read(ref reader), reader.Text(4 * TextLengthMax), reader.Text(4 * TextLengthMax), reader.Small())
        {
            WasStable = reader.Byte() != 0,
        };
}
