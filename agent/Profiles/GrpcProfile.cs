using System.Buffers;
using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Profiles;

/// <summary>What is known of a service's gRPC methods. Each is named by its path, which may end in <c>*</c>.</summary>
/// <param name="Reads">Those that change nothing.</param>
/// <param name="Unary">Those with one request and one reply. The wire does not tell them from those that reply with a stream.</param>
public sealed record GrpcProfile(ImmutableArray<string> Reads, ImmutableArray<string> Unary)
{
    private const string AMethod = "a method such as /shop.Shop/Price, or a prefix such as /shop.Shop/Get*";

    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create("._0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"u8);

    /// <summary>For a service of whose methods nothing is known.</summary>
    public static GrpcProfile None { get; } = new([], []);

    /// <summary>Whether a call's method only reads.</summary>
    public bool IsRead(ReadOnlySpan<byte> target) => Names(Reads, target);

    /// <summary>Whether a call is known to be no stream.</summary>
    public bool IsUnary(ReadOnlySpan<byte> target) => Names(Unary, target);

    /// <summary>Whether a target is <c>/SERVICE/METHOD</c> and nothing else, so that no server can read it as another method.</summary>
    public static bool IsMethod(ReadOnlySpan<byte> target) => target is [(byte)'/', .. var rest]
        && rest.IndexOf((byte)'/') is > 0 and var slash && IsName(rest[..slash]) && IsName(rest[(slash + 1)..]);

    /// <summary>Reads a service's member <c>grpc</c>; null when it has none.</summary>
    internal static GrpcProfile? Read(ProfileObject service)
    {
        if (service.Object("grpc") is not { } grpc) return null;
        var profile = new GrpcProfile(grpc.Each("reads", Parse, AMethod), grpc.Each("unary", Parse, AMethod));
        grpc.Done();
        return profile;
    }

    // Tools and generated code name a method with or without the first slash.
    private static string? Parse(string text)
    {
        var path = text.StartsWith('/') ? text : $"/{text}";
        return IsMethod(Encoding.ASCII.GetBytes(path.EndsWith('*') ? $"{path[..^1]}Any" : path)) ? path : null;
    }

    private static bool IsName(ReadOnlySpan<byte> name) => name is [not (byte)'.', ..] && !name.ContainsAnyExcept(NameBytes);

    private static bool Names(ImmutableArray<string> methods, ReadOnlySpan<byte> target)
    {
        foreach (var method in methods)
        {
            var isNamed = method is [.., '*']
                ? target.Length >= method.Length - 1 && Ascii.Equals(target[..(method.Length - 1)], method.AsSpan(..^1)) && IsMethod(target)
                : Ascii.Equals(target, method);
            if (isNamed) return true;
        }

        return false;
    }
}
