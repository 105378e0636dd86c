using System.Buffers;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Rules for names and subjects in a configuration.</summary>
internal static class SubjectNames
{
    /// <summary>Longest name of a stream or a consumer, in bytes.</summary>
    public const int MaxNameBytes = 255;

    /// <summary>The characters that a name cannot have, as errors list them.</summary>
    public const string Forbidden = @"'.', '*', '>', '\', '/'";

    private static readonly SearchValues<char> NotInNames = SearchValues.Create(" \t\r\n\f.*>\\/");

    /// <summary>Whether the name can be one token of a subject, and the name of a folder in a backup.</summary>
    public static bool IsName(string name) => name.Length > 0 && !name.AsSpan().ContainsAny(NotInNames);

    /// <summary>Whether a text may be the name of a priority group.</summary>
    public static bool IsGroupName(string name) => name.Length is > 0 and <= 16 && name.All(static c => char.IsAsciiLetterOrDigit(c) || "/_=-".Contains(c));

    public static bool HasPathSeparator(string? name) => name.AsSpan().ContainsAny('/', '\\');

    public static bool IsSubject(string subject) => SubjectRules.IsValid(Encoding.UTF8.GetBytes(subject));

    public static bool IsLiteral(string subject) => SubjectRules.IsLiteral(Encoding.UTF8.GetBytes(subject));

    /// <summary>Whether any subject matches a pattern in both lists.</summary>
    public static bool Overlap(IReadOnlyList<string> some, IReadOnlyList<string> others)
    {
        var (fewer, more) = some.Count < others.Count ? (some, others) : (others, some);
        return fewer is [var only] ? more.Any(other => Wildcards.Overlap(only, other)) : fewer.Count > 0 && more.Any(new PatternList(fewer).Overlaps);
    }

    /// <summary>Bytes of all keys and values.</summary>
    public static int CountBytes(IReadOnlyDictionary<string, string>? metadata) =>
        metadata?.Sum(static pair => Encoding.UTF8.GetByteCount(pair.Key) + Encoding.UTF8.GetByteCount(pair.Value)) ?? 0;

    /// <summary>The eight letters and digits that stand for a server's or an account's name in nats-server.</summary>
    public static string Hash(string name) => NameHash.Of(name);
}
