using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace Bayou.Gateway.Protocol;

/// <summary>Common part of the operations of clients and of routes: a verb in any case, arguments, an end of line, perhaps a body.</summary>
internal static class ControlLine
{
    /// <summary>Most digits that a size may have.</summary>
    private const int MaxSizeDigits = 9;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ParseStatus ReadVerb(ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, out ProtocolError error)
    {
        var count = Math.Min(input.Length, verb.Length);
        for (var i = 0; i < count; i++)
        {
            var letter = input[i] is >= (byte)'A' and <= (byte)'Z' ? (byte)(input[i] | 0x20) : input[i];
            if (letter != verb[i])
            {
                return Fail(ProtocolError.UnknownOperation, out error);
            }
        }

        error = ProtocolError.None;
        return count == verb.Length ? ParseStatus.Complete : ParseStatus.NeedMoreData;
    }

    /// <summary>Reads a verb and its line. The line comes without leading blanks and without its end.</summary>
    public static ParseStatus Read(
        ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, bool needsSeparator, int maxBytes,
        out ReadOnlySpan<byte> line, out int length, out ProtocolError error)
    {
        line = default;
        length = 0;
        var status = ReadVerb(input, verb, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        var start = verb.Length;
        if (start == input.Length)
        {
            return ParseStatus.NeedMoreData;
        }

        if (needsSeparator && input[start] is not ((byte)' ' or (byte)'\t'))
        {
            return Fail(ProtocolError.UnknownOperation, out error);
        }

        while (start < input.Length && input[start] is (byte)' ' or (byte)'\t')
        {
            start++;
        }

        var newLine = input[start..].IndexOf((byte)'\n');
        line = newLine < 0 ? input[start..] : input.Slice(start, newLine);
        // Strip the CR even if the LF has not arrived yet, or a line of exactly the maximum length would be refused.
        if (!line.IsEmpty && line[^1] == (byte)'\r')
        {
            line = line[..^1];
        }

        if (line.Length > maxBytes)
        {
            return Fail(ProtocolError.ControlLineTooLong, out error);
        }

        if (newLine < 0)
        {
            return ParseStatus.NeedMoreData;
        }

        length = start + newLine + 1;
        return ParseStatus.Complete;
    }

    /// <summary>Reads a verb without arguments; the rest of its line is ignored.</summary>
    public static ParseStatus ReadBare(ReadOnlySpan<byte> input, ReadOnlySpan<byte> verb, out int length, out ProtocolError error)
    {
        length = 0;
        var status = ReadVerb(input, verb, out error);
        if (status != ParseStatus.Complete)
        {
            return status;
        }

        var newLine = input.IndexOf((byte)'\n');
        if (newLine < 0)
        {
            return ParseStatus.NeedMoreData;
        }

        length = newLine + 1;
        return ParseStatus.Complete;
    }

    /// <summary>Checks that a body and its CRLF follow a line of <paramref name="length"/> bytes, and adds them to the length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ParseStatus ReadBody(ReadOnlySpan<byte> body, int bodyBytes, ref int length, out ProtocolError error)
    {
        error = ProtocolError.None;
        if (body.Length > bodyBytes && body[bodyBytes] != (byte)'\r')
        {
            return Fail(ProtocolError.UnknownOperation, out error);
        }

        if (body.Length < bodyBytes + 2)
        {
            // Ask for the CR on its own first: if that byte is wrong, the client is waiting for the error.
            length += body.Length > bodyBytes ? bodyBytes + 2 : bodyBytes + 1;
            return ParseStatus.NeedMoreData;
        }

        if (body[bodyBytes + 1] != (byte)'\n')
        {
            return Fail(ProtocolError.UnknownOperation, out error);
        }

        length += bodyBytes + 2;
        return ParseStatus.Complete;
    }

    /// <summary>Reads <c>subject [reply] size</c> with single spaces and a CRLF. False for another spelling, or if the body is not all there.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryReadPlain(
        ReadOnlySpan<byte> input, int start,
        out ReadOnlySpan<byte> subject, out ReadOnlySpan<byte> replyTo, out ReadOnlySpan<byte> digits, out int lineEnd, out int size)
    {
        subject = replyTo = digits = default;
        size = 0;
        if (!TryFindBlank(input, start, out lineEnd))
        {
            return false;
        }

        subject = input[start..lineEnd];
        start = lineEnd + 1;
        lineEnd = FindWordEnd(input, start);

        // The reply may be empty: some clients write its space anyway.
        if (lineEnd < input.Length && input[lineEnd] == (byte)' ')
        {
            replyTo = input[start..lineEnd];
            start = lineEnd + 1;
            lineEnd = FindWordEnd(input, start);
        }

        digits = input[start..lineEnd];
        return TryParseSize(digits, out size) && size <= input.Length - lineEnd - 4 && IsLineEnd(input, lineEnd) && IsLineEnd(input, lineEnd + 2 + size);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        static bool IsLineEnd(ReadOnlySpan<byte> input, int place) => input[place] == (byte)'\r' && input[place + 1] == (byte)'\n';
    }

    /// <summary>Whether a word begins at a place and ends with a space.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryFindBlank(ReadOnlySpan<byte> input, int start, out int end)
    {
        end = FindWordEnd(input, start);
        return end > start && end < input.Length && input[end] == (byte)' ';
    }

    /// <summary>The first space or control character from a place on, or the end. Subjects and inboxes are long, so it skips 16 bytes at a time.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int FindWordEnd(ReadOnlySpan<byte> input, int place)
    {
        for (; Vector128.IsHardwareAccelerated && input.Length - place >= Vector128<byte>.Count; place += Vector128<byte>.Count)
        {
            var low = Vector128.LessThanOrEqual(Vector128.LoadUnsafe(in input[place]), Vector128.Create((byte)' ')).ExtractMostSignificantBits();
            if (low != 0)
            {
                return place + BitOperations.TrailingZeroCount(low);
            }
        }

        while (place < input.Length && input[place] > (byte)' ')
        {
            place++;
        }

        return place;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryParseSize(ReadOnlySpan<byte> digits, out int size)
    {
        size = 0;
        if (digits.Length is 0 or > MaxSizeDigits)
        {
            return false;
        }

        foreach (var digit in digits)
        {
            if (digit is < (byte)'0' or > (byte)'9')
            {
                return false;
            }

            size = (size * 10) + (digit - '0');
        }

        return true;
    }

    public static ParseStatus Fail(ProtocolError reason, out ProtocolError error)
    {
        error = reason;
        return ParseStatus.ProtocolError;
    }
}
