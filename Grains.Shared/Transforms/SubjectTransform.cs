using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Transforms;

/// <summary>
/// Maps a subject to another one. The tokens that the source pattern's wildcards match go into the new subject whole, cut up, or as a partition number. The
/// syntax is that of nats-server.
/// </summary>
public sealed class SubjectTransform
{
    private const int UsualWildcards = 16;

    private readonly byte[][] _source;
    private readonly TransformToken[] _destination;
    private readonly int _wildcardCount;

    private SubjectTransform(byte[][] source, TransformToken[] destination, int wildcardCount) =>
        (_source, _destination, _wildcardCount) = (source, destination, wildcardCount);

    /// <summary>Whether the transform uses functions that servers below format level 3 cannot parse.</summary>
    public bool IsRecent => Array.Exists(_destination, static token => token.IsRecent);

    /// <summary>Whether the same subject can give different results.</summary>
    public bool IsRandom => Array.Exists(_destination, static token => token.IsRandom);

    /// <summary>How often the destination refers to a wildcard of the source.</summary>
    public int WildcardUses => _destination.Sum(static token => token.WildcardUses);

    /// <summary>A pattern that covers all transformed subjects. It ends at the first function that may make any number of tokens.</summary>
    public string Results => _destination.Select(static token => token.Pattern).ToArray() is var tokens && Array.IndexOf(tokens, null) is >= 0 and var first
        ? string.Join('.', tokens[..first].Append(">"))
        : string.Join('.', tokens);

    /// <summary>Parses a transform. An empty source matches every subject.</summary>
    /// <returns>The error, in nats-server's words; null if the transform is valid.</returns>
    public static string? Parse(string source, string destination, out SubjectTransform? transform)
    {
        transform = null;
        var sources = (source.Length == 0 ? ">" : source).Split('.');
        var destinations = destination.Split('.');
        if (!IsPattern(sources) || !IsPattern(destinations) || destinations.Contains("*") || sources[^1] == ">" != (destinations[^1] == ">"))
        {
            return "invalid subject";
        }

        var wildcardCount = sources.Count(static token => token == "*");
        var tokens = new TransformToken[destinations.Length];
        for (var i = 0; i < tokens.Length; i++)
        {
            if (TransformToken.Parse(destinations[i], wildcardCount, hasRest: sources[^1] == ">", out tokens[i]) is { } problem)
            {
                return $"invalid mapping destination: {problem}";
            }
        }

        transform = new SubjectTransform([.. sources.Select(Encoding.UTF8.GetBytes)], tokens, wildcardCount);
        return null;
    }

    /// <summary>Creates the transform for a mapping that was already validated; null without a mapping.</summary>
    [return: NotNullIfNotNull(nameof(mapping))]
    public static SubjectTransform? Of(SubjectMapping? mapping) => mapping is null ? null
        : Parse(mapping.Source, mapping.Destination, out var transform) is { } problem ? throw new ArgumentException(problem, nameof(mapping))
        : transform!;

    /// <summary>Transforms a subject; false if it does not match the source pattern, or if nothing is left of it.</summary>
    public bool TryApply(ReadOnlySpan<byte> subject, out ReadOnlySpan<byte> transformed)
    {
        var wildcards = _wildcardCount <= UsualWildcards ? stackalloc Range[UsualWildcards] : new Range[_wildcardCount];
        if (!TryMatch(subject, wildcards, out var rest))
        {
            transformed = default;
            return false;
        }

        var output = new ArrayBufferWriter<byte>(subject.Length + 32);
        for (var i = 0; i < _destination.Length; i++)
        {
            output.Write(i > 0 ? "."u8 : default);
            if (_destination[i].IsRest)
            {
                output.Write(rest);
            }
            else
            {
                _destination[i].Write(subject, wildcards, output);
            }
        }

        transformed = output.WrittenSpan;
        return !transformed.IsEmpty;
    }

    private static bool IsPattern(string[] tokens) => !tokens.Contains("") && !tokens.AsSpan(..^1).Contains(">");

    /// <summary>Matches a subject against the source pattern. Finds the token for each <c>*</c>, and the rest of the subject for a final <c>&gt;</c>.</summary>
    private bool TryMatch(ReadOnlySpan<byte> subject, Span<Range> wildcards, out ReadOnlySpan<byte> rest)
    {
        var (start, found) = (0, 0);
        rest = default;
        foreach (var token in _source)
        {
            if (start > subject.Length)
            {
                return false;
            }

            if (token is [(byte)'>'])
            {
                rest = subject[start..];
                return true;
            }

            var length = subject[start..].IndexOf((byte)'.');
            var end = length < 0 ? subject.Length : start + length;
            if (token is [(byte)'*'])
            {
                wildcards[found++] = start..end;
            }
            else if (!subject[start..end].SequenceEqual(token))
            {
                return false;
            }

            start = end + 1;
        }

        return start > subject.Length;
    }
}
