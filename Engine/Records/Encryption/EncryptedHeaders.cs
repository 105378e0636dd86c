using System.Buffers;
using System.Buffers.Text;

namespace Bayou.Records.Encryption;

/// <summary>
/// Headers in an encrypted store. The lines that instruct the server stay readable, since the leader of a stream acts on them. All others become the one line
/// <c>Bayou-Encrypted: base64</c>, so the block is still a header block to everything that passes it on.
/// </summary>
public static class EncryptedHeaders
{
    private static ReadOnlySpan<byte> Name => "\r\nBayou-Encrypted: "u8;

    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    private static ReadOnlySpan<byte> BlockEnd => "\r\n\r\n"u8;

    private static ReadOnlySpan<byte> Increment => "\r\nNats-Incr:"u8;

    private static ReadOnlySpan<byte> CounterSources => "\r\nNats-Counter-Sources:"u8;

    /// <summary>Whether the block of an encrypted message has the line that <see cref="Encrypt"/> writes.</summary>
    internal static bool AreSealed(ReadOnlySpan<byte> stored) => stored.IndexOf(Name) >= 0;

    /// <summary>Whether a block has lines with the numbers of a counter. They instruct the server, but are a user's data too.</summary>
    internal static bool HaveCounter(ReadOnlySpan<byte> headers) => headers.IndexOf(Increment) >= 0 || headers.IndexOf(CounterSources) >= 0;

    /// <summary>
    /// Gives a block the blank line at its end that a client has left out. An unfinished line is no header, and so goes behind the first blank line.
    /// </summary>
    internal static ReadOnlySpan<byte> Complete(ReadOnlySpan<byte> headers)
    {
        if (headers.EndsWith(BlockEnd))
        {
            return headers;
        }

        var end = headers.LastIndexOf(LineEnd);
        byte[] completed = end < 0 ? [.. "NATS/1.0"u8, .. BlockEnd, .. headers, .. BlockEnd]
            : headers.IndexOf(BlockEnd) >= 0 ? [.. headers, .. BlockEnd]
            : headers.EndsWith(LineEnd) ? [.. headers, .. LineEnd]
            : [.. headers[..end], .. LineEnd, .. headers[end..], .. BlockEnd];
        return completed;
    }

    /// <summary>Whether a block has lines that <see cref="Encrypt"/> would hide.</summary>
    internal static bool HaveSecrets(ReadOnlySpan<byte> headers, bool hidesCounters)
    {
        for (var rest = LinesOf(headers); TryTakeLine(ref rest, out var line);)
        {
            if (!StaysReadable(line, hidesCounters))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Writes the encrypted form of a header block for which <see cref="HaveSecrets"/> is true.</summary>
    internal static void Encrypt(ReadOnlySpan<byte> headers, bool hidesCounters, PayloadCipher cipher, ArrayBufferWriter<byte> target)
    {
        var scratch = ArrayPool<byte>.Shared.Rent((2 * headers.Length) + PayloadCipher.OverheadBytes);
        var secretBytes = 0;
        target.Write(headers[..headers.IndexOf(LineEnd)]);
        var isBehindEnd = false;
        for (var rest = LinesOf(headers); TryTakeLine(ref rest, out var line);)
        {
            // No check has read what follows a blank line, so none of it may move before that line.
            isBehindEnd |= line.SequenceEqual(LineEnd);
            if (!isBehindEnd && StaysReadable(line, hidesCounters))
            {
                target.Write(line);
            }
            else
            {
                line.CopyTo(scratch.AsSpan(secretBytes));
                secretBytes += line.Length;
            }
        }

        var encrypted = scratch.AsSpan(secretBytes, secretBytes + PayloadCipher.OverheadBytes);
        cipher.Encrypt(scratch.AsSpan(0, secretBytes), encrypted);
        target.Write(Name);
        Base64.EncodeToUtf8(encrypted, target.GetSpan(2 * encrypted.Length), out _, out var written);
        target.Advance(written);
        target.Write(BlockEnd);
        ArrayPool<byte>.Shared.Return(scratch);
    }

    /// <summary>Decrypts a stored header block into a target of the same length. False if the block has no line that this key decrypts.</summary>
    public static bool TryDecrypt(ReadOnlySpan<byte> stored, PayloadCipher cipher, Span<byte> target, out int length)
    {
        length = 0;
        var start = stored.IndexOf(Name);
        var text = start < 0 ? default : stored[(start + Name.Length)..];
        if (text.IndexOf(LineEnd) is not (> 0 and var end))
        {
            return false;
        }

        var encrypted = ArrayPool<byte>.Shared.Rent(end);
        var isRead = Base64.DecodeFromUtf8(text[..end], encrypted, out _, out var count) == OperationStatus.Done
            && count > PayloadCipher.OverheadBytes
            && cipher.TryDecrypt(encrypted.AsSpan(0, count), target.Slice(start, count - PayloadCipher.OverheadBytes));
        ArrayPool<byte>.Shared.Return(encrypted);
        if (isRead)
        {
            length = start + count - PayloadCipher.OverheadBytes;
            stored[..start].CopyTo(target);
            text[end..].CopyTo(target[length..]);
            length += text.Length - end;
        }

        return isRead;
    }

    private static bool StaysReadable(ReadOnlySpan<byte> line, bool hidesCounters) => line.StartsWith("\r\nNats-"u8)
        ? !(hidesCounters && (line.StartsWith(Increment) || line.StartsWith(CounterSources)))
        : line.StartsWith("\r\nKV-Operation:"u8);

    /// <summary>The lines between the version and the blank line, each with the line end before it.</summary>
    private static ReadOnlySpan<byte> LinesOf(ReadOnlySpan<byte> headers) =>
        headers.EndsWith(BlockEnd) ? headers[headers.IndexOf(LineEnd)..^4] : default;

    private static bool TryTakeLine(ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> line)
    {
        var length = rest.Length > 2 && rest[2..].IndexOf(LineEnd) is >= 0 and var end ? end + 2 : rest.Length;
        line = rest[..length];
        rest = rest[length..];
        return length > 0;
    }
}
