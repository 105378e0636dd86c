using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Bayou.Records;

namespace Bayou.Grains.Shared.Transforms;

/// <summary>
/// One token of a transform's destination: a literal, or a function of the tokens that the source's wildcards match, which are numbered from 1: <c>$1</c>,
/// <c>{{wildcard(1)}}</c>, <c>{{partition(8,1,2)}}</c> and others.
/// </summary>
internal readonly struct TransformToken
{
    private const uint EmptyHash = 2166136261;
    private const string OutOfRange = "wildcard index out of range";
    private const string TooFew = "not enough arguments passed to the function";
    private const string TooMany = "too many arguments passed to the function";
    private const string Invalid = "function argument is invalid or in the wrong format";

    private readonly Function _function;

    /// <summary>Indexes of the wildcards used, from 0.</summary>
    private readonly int[] _wildcards;

    /// <summary>A length, or how many partitions there are.</summary>
    private readonly int _number;

    /// <summary>The literal token, or the separator for a split.</summary>
    private readonly byte[] _text;

    private TransformToken(Function function, int[] wildcards, int number, string text) =>
        (_function, _wildcards, _number, _text) = (function, wildcards, number, Encoding.UTF8.GetBytes(text));

    private enum Function
    {
        Literal,
        Wildcard,
        Partition,
        Random,
        SplitFromLeft,
        SplitFromRight,
        SliceFromLeft,
        SliceFromRight,
        Left,
        Right,
        Split,
    }

    /// <summary>The token of a pattern that covers the output; null for a function that may make any number of tokens.</summary>
    public string? Pattern => _function switch
    {
        Function.Literal => Encoding.UTF8.GetString(_text),
        Function.Wildcard or Function.Partition or Function.Random or Function.Left or Function.Right => "*",
        _ => null,
    };

    /// <summary>Whether this token stands for the rest of the subject.</summary>
    public bool IsRest => _function == Function.Literal && _text is [(byte)'>'];

    /// <summary>Whether this token uses a function of nats-server 2.12, which servers below format level 3 cannot parse.</summary>
    public bool IsRecent => _function is Function.Partition or Function.Random && _wildcards.Length == 0;

    public bool IsRandom => _function == Function.Random;

    /// <summary>How often this token reads a token of the subject. A partition that names none reads the whole subject.</summary>
    public int WildcardUses => _function == Function.Partition ? Math.Max(1, _wildcards.Length) : _wildcards.Length;

    /// <summary>Parses a token; returns the error, or null.</summary>
    public static string? Parse(string token, int wildcardCount, bool hasRest, out TransformToken parsed)
    {
        parsed = new TransformToken(Function.Literal, [], 0, token);
        if (token is ['$', ..] && int.TryParse(token.AsSpan(1), CultureInfo.InvariantCulture, out _))
        {
            return Parse(token, Function.Wildcard, [token[1..]], wildcardCount, hasRest, ref parsed);
        }

        if (token is not ['{', '{', _, .., '}', '}'])
        {
            return null;
        }

        var call = token.AsSpan()[2..^2].Trim();
        var open = call.IndexOf('(');
        return open > 0 && call[^1] == ')' && FindFunction(call[..open].TrimEnd()) is { } function
            ? Parse(token, function, call[(open + 1)..^1].ToString().Split(','), wildcardCount, hasRest, ref parsed)
            : $"unknown function in {token}";
    }

    /// <summary>Writes this token's output for a subject.</summary>
    public void Write(ReadOnlySpan<byte> subject, ReadOnlySpan<Range> wildcards, IBufferWriter<byte> output)
    {
        switch (_function)
        {
            case Function.Literal:
                output.Write(_text);
                return;
            case Function.Partition:
                WriteNumber(HashOf(subject, wildcards) % (uint)_number, output);
                return;
            case Function.Random:
                WriteNumber((uint)Chance.Random.Next(_number), output);
                return;
        }

        var token = subject[wildcards[_wildcards[0]]];
        var isShort = _number <= 0 || _number >= token.Length;
        switch (_function)
        {
            case Function.Split:
                WriteSplit(token, output);
                break;
            case Function.Wildcard:
            case var _ when isShort:
                output.Write(token);
                break;
            case Function.Left:
                output.Write(token[.._number]);
                break;
            case Function.Right:
                output.Write(token[^_number..]);
                break;
            case Function.SplitFromLeft:
                WriteSlices(token, _number, token.Length, output);
                break;
            case Function.SplitFromRight:
                WriteSlices(token, token.Length - _number, token.Length, output);
                break;
            case Function.SliceFromLeft:
                WriteSlices(token, _number, _number, output);
                break;
            default:
                WriteSlices(token, token.Length % _number == 0 ? _number : token.Length % _number, _number, output);
                break;
        }
    }

    private static Function? FindFunction(ReadOnlySpan<char> name) => name switch
    {
        "wildcard" or "Wildcard" => Function.Wildcard,
        "partition" or "Partition" => Function.Partition,
        "random" or "Random" => Function.Random,
        "split" or "Split" => Function.Split,
        "left" or "Left" => Function.Left,
        "right" or "Right" => Function.Right,
        _ when name.Equals("splitFromLeft", StringComparison.OrdinalIgnoreCase) => Function.SplitFromLeft,
        _ when name.Equals("splitFromRight", StringComparison.OrdinalIgnoreCase) => Function.SplitFromRight,
        _ when name.Equals("sliceFromLeft", StringComparison.OrdinalIgnoreCase) => Function.SliceFromLeft,
        _ when name.Equals("sliceFromRight", StringComparison.OrdinalIgnoreCase) => Function.SliceFromRight,
        _ => null,
    };

    private static string? Parse(string token, Function function, string[] arguments, int wildcardCount, bool hasRest, ref TransformToken parsed)
    {
        var (least, most) = function switch { Function.Wildcard or Function.Random => (1, 1), Function.Partition => (1, int.MaxValue), _ => (2, 2) };
        if (arguments.Length < least || arguments is [""] || arguments.Length > most)
        {
            return $"{(arguments.Length > most ? TooMany : TooFew)} in {token}";
        }

        // These two functions begin with the number of values that they choose from; all others begin with a wildcard.
        var isChoice = function is Function.Partition or Function.Random;
        var wildcards = Array.ConvertAll(isChoice ? arguments[1..] : arguments[..1], ReadNumber);
        var other = isChoice ? arguments[0] : function == Function.Wildcard ? "0" : arguments[1].TrimStart();
        var number = function == Function.Split ? 0 : ReadNumber(other);
        if (wildcards.Contains(null) || number is null
            || (number <= 0 && isChoice) || (function == Function.Split && other.Contains(' ')))
        {
            return $"{Invalid} in {token}";
        }

        foreach (var wildcard in wildcards)
        {
            if (wildcard < 1 || wildcard > wildcardCount)
            {
                return wildcardCount == 0 && !hasRest ? $"{OutOfRange} in {token}" : $"{OutOfRange} in {token}: [{wildcard}]";
            }
        }

        parsed = new TransformToken(
            function, Array.ConvertAll(wildcards, static wildcard => wildcard!.Value - 1), number.Value, function == Function.Split ? other : "");
        return null;
    }

    private static int? ReadNumber(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static void WriteSlices(ReadOnlySpan<byte> token, int first, int size, IBufferWriter<byte> output)
    {
        output.Write(token[..first]);
        for (token = token[first..]; !token.IsEmpty; token = token[Math.Min(size, token.Length)..])
        {
            output.Write("."u8);
            output.Write(token[..Math.Min(size, token.Length)]);
        }
    }

    /// <summary>Splits a token at the separator, leaving out empty parts.</summary>
    private void WriteSplit(ReadOnlySpan<byte> token, IBufferWriter<byte> output)
    {
        var isFirst = true;
        while (!token.IsEmpty)
        {
            var length = _text.Length == 0 ? 1 : token.IndexOf(_text);
            var part = length < 0 ? token : token[..length];
            token = length < 0 ? default : token[(length + _text.Length)..];
            if (!part.IsEmpty)
            {
                output.Write(isFirst ? default : "."u8);
                output.Write(part);
                isFirst = false;
            }
        }
    }

    /// <summary>An FNV-1a hash of the tokens, or of the whole subject if none is named, so that every server picks the same partition.</summary>
    private uint HashOf(ReadOnlySpan<byte> subject, ReadOnlySpan<Range> wildcards)
    {
        var hash = _wildcards.Length == 0 ? Hash(EmptyHash, subject) : EmptyHash;
        foreach (var wildcard in _wildcards)
        {
            hash = Hash(hash, subject[wildcards[wildcard]]);
        }

        return hash;
    }

    private static uint Hash(uint hash, ReadOnlySpan<byte> bytes)
    {
        foreach (var value in bytes)
        {
            hash = unchecked((hash ^ value) * 16777619u);
        }

        return hash;
    }

    private static void WriteNumber(uint number, IBufferWriter<byte> output)
    {
        Utf8Formatter.TryFormat(number, output.GetSpan(10), out var length);
        output.Advance(length);
    }
}
