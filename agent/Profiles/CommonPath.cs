using System.Buffers;
using System.Text;

namespace Cheops.Agent.Profiles;

/// <summary>
/// The one path that stands for all paths of a resource or collection that has several, such as <c>/apis/autoscaling/v1/…</c> and
/// <c>/apis/autoscaling/v2/…</c>: that of its kind's collection without the variables that do not matter
/// (<see cref="ResourceProfile.Interchangeable"/>).
/// </summary>
public static class CommonPath
{
    /// <summary>Makes it of one of the paths; null where there is only one.</summary>
    public static byte[]? Of(in PathMatch match)
    {
        if (match.Kind is not (PathKind.Item or PathKind.Collection) || match.Resource is not { HasSeveralPaths: true } resource)
            return null;
        var path = new ArrayBufferWriter<byte>(128);
        path.Write(match.Prefix);
        var variable = 0;
        foreach (var segment in resource.Collection.Segments)
        {
            var name = segment == PathTemplate.VariableSegment ? resource.Collection.Variables[variable++] : null;
            if (name is null) Add(path, Encoding.UTF8.GetBytes(segment));
            else if (!resource.Interchangeable.Contains(name)) Add(path, match.Variable(name));
        }

        if (match.Kind == PathKind.Item) Add(path, match.Id);
        return path.WrittenSpan.ToArray();
    }

    private static void Add(ArrayBufferWriter<byte> path, ReadOnlySpan<byte> segment)
    {
        path.Write("/"u8);
        path.Write(segment);
    }
}
