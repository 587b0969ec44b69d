using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>Converts values for the library, which checks their bounds, and converts its results.</summary>
internal static class Arguments
{
    private const DynamicallyAccessedMemberTypes Constructors = DynamicallyAccessedMemberTypes.PublicConstructors | DynamicallyAccessedMemberTypes.NonPublicConstructors;
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    public static string Text(string? text, [CallerArgumentExpression("text")] string parameter = "")
    {
        _ = Length(text, parameter);
        return text!;
    }

    /// <summary>Checks a text, and returns the number of its bytes.</summary>
    public static nuint Length(string? text, [CallerArgumentExpression("text")] string parameter = "")
    {
        ArgumentNullException.ThrowIfNull(text, parameter);
        if (text.Contains('\0')) throw new ArgumentException($"{parameter} must not contain a null character.", parameter);
        try
        {
            return (nuint)Strict.GetByteCount(text);
        }
        catch (EncoderFallbackException)
        {
            throw new ArgumentException($"{parameter} contains half of a surrogate pair.", parameter);
        }
    }

    public static long Time(TimeSpan? time) =>
        time is not { } given ? 0 : ql_time(given == Timeout.InfiniteTimeSpan ? double.PositiveInfinity : given.TotalMilliseconds);

    public static TimeSpan? Known(long milliseconds) => milliseconds < 0 ? null : TimeSpan.FromMilliseconds(milliseconds);

    public static int? Known(int count) => count < 0 ? null : count;

    public static string? Known(string text) => text.Length == 0 ? null : text;

    public static string Decode(nint text) => Marshal.PtrToStringUTF8(text) ?? "";

    public static string Decode(byte[] text) => Encoding.UTF8.GetString(text, 0, Array.IndexOf(text, (byte)0));

    /// <summary>Reads structs until <paramref name="at"/> returns null.</summary>
    public static IEnumerable<T> All<[DynamicallyAccessedMembers(Constructors)] T>(Func<nuint, nint> at) where T : struct
    {
        var all = new List<T>();
        for (nuint index = 0; at(index) is var one && one != 0; index++) all.Add(Marshal.PtrToStructure<T>(one));
        return all;
    }

    public static IEnumerable<T> All<[DynamicallyAccessedMembers(Constructors)] T>(nint array, nuint count) where T : struct =>
        All<T>(index => index < count ? array + ((int)index * Marshal.SizeOf<T>()) : 0);
}

/// <summary>What a method calls the arguments that the library calls "name" and "ttl".</summary>
internal sealed record Parameters(string Name = "name", string Ttl = "ttl")
{
    public static readonly Parameters Usual = new();

    public string Of(string argument) => argument switch
    {
        "name" or "uris" or "" => Name,
        "ttl" => Ttl,
        _ => string.Concat(argument.Split('_').Select((word, i) => i == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..])),
    };
}
