using System.Buffers;
using System.Text;

namespace Bayou.Grains.Shared.Headers;

/// <summary>Reads and rewrites a message's header block: a version line, a line for each header, and a blank line.</summary>
public static class HeaderBlock
{
    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    private static ReadOnlySpan<byte> Version => "NATS/1.0\r\n"u8;

    /// <summary>
    /// The part of a block that counts: the version line and the whole lines after it, up to the first blank one. Clients can send any bytes as a block, and
    /// all who read or rewrite it must see the same lines.
    /// </summary>
    public static ReadOnlySpan<byte> LinesOf(ReadOnlySpan<byte> block) => block.StartsWith(LineEnd) ? []
        : (block.IndexOf("\r\n\r\n"u8) is >= 0 and var blank ? blank : block.LastIndexOf(LineEnd)) is >= 0 and var end ? block[..(end + LineEnd.Length)]
        : [];

    /// <summary>Whether a block begins with a status, as in <c>NATS/1.0 404</c>, by which the server tells clients about their requests.</summary>
    public static bool HasStatus(ReadOnlySpan<byte> block) => block.StartsWith(Version[..^LineEnd.Length]) && !block.StartsWith(Version);

    /// <summary>Whether that status is well formed: a blank and three digits.</summary>
    public static bool HasStatusCode(ReadOnlySpan<byte> block) =>
        block.Length >= "NATS/1.0 100".Length && block.StartsWith("NATS/1.0 "u8)
        && !block["NATS/1.0 ".Length.."NATS/1.0 100".Length].ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>Copies a block without its status; empty if nothing else is in it.</summary>
    public static byte[] WithoutStatus(ReadOnlySpan<byte> block) =>
        LinesOf(block) is { IsEmpty: false } lines && lines[(lines.IndexOf(LineEnd) + LineEnd.Length)..] is { IsEmpty: false } rest
            ? [.. Version, .. rest, .. LineEnd]
            : [];

    /// <summary>The line of a header, with its line end; empty for an empty value. Each CR and LF in the value becomes a space.</summary>
    public static byte[] Line(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
        {
            return [];
        }

        byte[] line = [.. name, .. ": "u8, .. value, .. LineEnd];
        JoinLines(line.AsSpan(..^LineEnd.Length));
        return line;
    }

    /// <summary>The same for a text.</summary>
    public static string Line(string name, string value) => value.Length == 0 ? "" : $"{name}: {Value(value)}\r\n";

    /// <summary>A text that cannot end its line. Every name, subject or reason that a user has chosen passes through this, or through <c>Line</c>.</summary>
    public static string Value(string text) => text.Replace('\r', ' ').Replace('\n', ' ');

    /// <summary>
    /// The first value of a header that is not empty, or an empty span. Names are case-sensitive, as in nats-server. A lone CR or LF before a value counts as
    /// the blank that <c>Rewrite</c> makes of it, or the next server would find another value than the one that was checked.
    /// </summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> name)
    {
        headers = LinesOf(headers);
        while (headers.IndexOf(name) is >= 0 and var start)
        {
            var beginsLine = headers[..start].EndsWith(LineEnd);
            headers = headers[(start + name.Length)..];
            if (beginsLine && headers is [(byte)':', .. var rest] && rest[..rest.IndexOf(LineEnd)].TrimStart(" \r\n"u8) is { IsEmpty: false } value)
            {
                return value;
            }
        }

        return [];
    }

    /// <summary>The same as a text; null if there is no such header.</summary>
    public static string? FindText(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> name) =>
        Find(headers, name) is { IsEmpty: false } value ? Encoding.UTF8.GetString(value) : null;

    /// <summary>Copies a block, which may be empty, and changes its lines.</summary>
    /// <param name="headers">The block.</param>
    /// <param name="added">Lines to append, each with its line end.</param>
    /// <param name="dropped">Beginnings of the lines to leave out.</param>
    public static byte[] Rewrite(ReadOnlySpan<byte> headers, string added, params ReadOnlySpan<string> dropped) =>
        Rewrite(headers, Encoding.UTF8.GetBytes(added).AsSpan(), dropped);

    /// <summary>The same for lines with values from a message, which need not be UTF-8.</summary>
    public static byte[] Rewrite(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> added, params ReadOnlySpan<string> dropped)
    {
        var written = new ArrayBufferWriter<byte>(headers.Length + added.Length + 16);
        headers = headers.IndexOf(LineEnd) > 0 ? headers : Version;
        while (headers.IndexOf(LineEnd) is > 0 and var length)
        {
            var line = headers[..(length + LineEnd.Length)];
            headers = headers[line.Length..];
            if (written.WrittenCount == 0 || !BeginsWithAny(line, dropped))
            {
                Copy(line, written);
            }
        }

        written.Write(added);
        written.Write(LineEnd);
        return written.WrittenSpan.ToArray();
    }

    /// <summary>Copies the lines that <c>Rewrite</c> would leave out for these beginnings, each with its line end.</summary>
    public static byte[] Select(ReadOnlySpan<byte> headers, params ReadOnlySpan<string> beginnings)
    {
        var (written, isVersion) = (new ArrayBufferWriter<byte>(), true);
        for (; headers.IndexOf(LineEnd) is > 0 and var length; isVersion = false)
        {
            var line = headers[..(length + LineEnd.Length)];
            headers = headers[line.Length..];
            if (!isVersion && BeginsWithAny(line, beginnings))
            {
                Copy(line, written);
            }
        }

        return written.WrittenSpan.ToArray();
    }

    /// <summary>Client libraries begin a new line after a lone CR or LF, and would find headers there that the server has not seen.</summary>
    private static void Copy(ReadOnlySpan<byte> line, ArrayBufferWriter<byte> written)
    {
        var copy = written.GetSpan(line.Length);
        line.CopyTo(copy);
        JoinLines(copy[..(line.Length - LineEnd.Length)]);
        written.Advance(line.Length);
    }

    private static void JoinLines(Span<byte> text)
    {
        text.Replace((byte)'\r', (byte)' ');
        text.Replace((byte)'\n', (byte)' ');
    }

    private static bool BeginsWithAny(ReadOnlySpan<byte> line, ReadOnlySpan<string> beginnings)
    {
        foreach (var beginning in beginnings)
        {
            if (line.Length >= beginning.Length && Ascii.Equals(line[..beginning.Length], beginning))
            {
                return true;
            }
        }

        return false;
    }
}
