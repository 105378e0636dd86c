using System.Buffers;
using System.Text;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>Reads and rewrites a message's header block: a version line, a line for each header, and a blank line.</summary>
public static class HeaderBlock
{
    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    /// <summary>The first value of a header that is not empty, or an empty span. Names are case-sensitive, as in nats-server.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> name)
    {
        while (headers.IndexOf(name) is >= 0 and var start)
        {
            var beginsLine = headers[..start].EndsWith(LineEnd);
            headers = headers[(start + name.Length)..];
            if (beginsLine && headers is [(byte)':', .. var rest]
                && (rest.IndexOf(LineEnd) is >= 0 and var end ? rest[..end] : rest).TrimStart((byte)' ') is { IsEmpty: false } value)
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
    public static byte[] Rewrite(ReadOnlySpan<byte> headers, string added, params ReadOnlySpan<string> dropped)
    {
        var written = new ArrayBufferWriter<byte>(headers.Length + added.Length + 16);
        headers = headers.IndexOf(LineEnd) > 0 ? headers : "NATS/1.0\r\n"u8;
        while (headers.IndexOf(LineEnd) is > 0 and var length)
        {
            var line = headers[..(length + LineEnd.Length)];
            headers = headers[line.Length..];
            if (!BeginsWithAny(line, dropped))
            {
                written.Write(line);
            }
        }

        Encoding.UTF8.GetBytes(added, written);
        written.Write(LineEnd);
        return written.WrittenSpan.ToArray();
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
