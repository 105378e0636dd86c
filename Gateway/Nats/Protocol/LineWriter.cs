namespace Bayou.Gateway.Protocol;

/// <summary>Appends the parts of an operation to a span; each method returns the position after the bytes that it wrote.</summary>
internal static class LineWriter
{
    public static int Append(Span<byte> destination, int position, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(destination[position..]);
        return position + bytes.Length;
    }

    /// <summary>Appends a word and a space.</summary>
    public static int AppendWord(Span<byte> destination, int position, ReadOnlySpan<byte> word)
    {
        position = Append(destination, position, word);
        destination[position] = (byte)' ';
        return position + 1;
    }

    /// <summary>Appends the bytes and CRLF.</summary>
    public static int AppendLine(Span<byte> destination, int position, ReadOnlySpan<byte> bytes)
    {
        position = Append(destination, position, bytes);
        destination[position + 1] = (byte)'\n';
        destination[position] = (byte)'\r';
        return position + 2;
    }
}
