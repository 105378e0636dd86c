using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Headers;

/// <summary>
/// The header <c>Bayou-Sender: {"kind":"client","account":"shop","user":"till"}</c> of one connection. Readers trust it, so every path into a stream removes
/// one that the server has not written. That also holds for streams that do not use the header, since others can copy from them. Any thread.
/// </summary>
/// <param name="kind">The kind of connection.</param>
/// <param name="account">Its account; null for one that carries many.</param>
/// <param name="user">The name or key that its login has proved; null for none.</param>
public sealed class SenderHeader(string kind, string? account = null, string? user = null)
{
    /// <summary>For messages that came over no connection, such as advisories and republished messages.</summary>
    public static readonly SenderHeader OfServer = new("server");

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _joined;

    /// <summary>A header block with nothing but this header.</summary>
    public byte[] Block => field ??= Encode(user);

    /// <summary>The same for another account, which is not to learn the user.</summary>
    public byte[] AnonymousBlock => field ??= Encode(shownUser: null);

    public static ReadOnlySpan<byte> Name => "Bayou-Sender"u8;

    private static ReadOnlySpan<byte> Unverified => "Unverified-"u8;

    private static ReadOnlySpan<byte> Version => "NATS/1.0\r\n"u8;

    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    /// <summary>
    /// Joins a sender's <see cref="Block"/> and a message's headers; valid until the next call on this thread. The sender comes first, where no malformed line
    /// can hide it from a reader.
    /// </summary>
    public static ReadOnlySpan<byte> Join(ReadOnlySpan<byte> sender, ReadOnlySpan<byte> headers)
    {
        var lines = HeaderBlock.LinesOf(headers);
        if (lines.IsEmpty)
        {
            return sender;
        }

        var joined = _joined ??= new ArrayBufferWriter<byte>();
        joined.ResetWrittenCount();
        joined.Write(sender[..^LineEnd.Length]);
        joined.Write(lines[(lines.IndexOf(LineEnd) + LineEnd.Length)..]);
        joined.Write(LineEnd);
        return joined.WrittenSpan;
    }

    /// <summary>Whether a block has the header's name anywhere, in any case.</summary>
    public static bool IsMentioned(ReadOnlySpan<byte> headers) => IndexOfName(headers) >= 0;

    /// <summary>A block without the lines in which any client library might see the header; empty if nothing else is in it.</summary>
    public static ReadOnlySpan<byte> Remove(ReadOnlySpan<byte> headers) => IsMentioned(headers) ? Rewrite(headers, keepsClaims: false) : headers;

    /// <summary>
    /// The block of a message that another system has stored, or that a client has uploaded in a backup. This server cannot tell who wrote its header, which
    /// therefore becomes <c>Unverified-Bayou-Sender</c>.
    /// </summary>
    public static ReadOnlySpan<byte> Distrust(ReadOnlySpan<byte> headers) => IsMentioned(headers) ? Rewrite(headers, keepsClaims: true) : headers;

    /// <summary>The same for a message in plain text.</summary>
    public static StoredMessage Distrust(StoredMessage message) =>
        IsMentioned(message.Headers) ? message with { Headers = Rewrite(message.Headers, keepsClaims: true) } : message;

    /// <summary>A block with the sender of another message, or with none if that has none.</summary>
    public static ReadOnlySpan<byte> Replace(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> other) =>
        HeaderBlock.Line(Name, HeaderBlock.Find(other, Name)) is [_, ..] line ? Join(HeaderBlock.Rewrite([], line), Remove(headers)) : Remove(headers);

    private static int IndexOfName(ReadOnlySpan<byte> text)
    {
        // The third letter of the name is the rarest in headers.
        for (var at = 0; at + Name.Length <= text.Length && text[(at + 2)..].IndexOfAny((byte)'y', (byte)'Y') is >= 0 and var skipped; at++)
        {
            at += skipped;
            if (at + Name.Length <= text.Length && Ascii.EqualsIgnoreCase(text.Slice(at, Name.Length), Name))
            {
                return at;
            }
        }

        return -1;
    }

    private static byte[] Rewrite(ReadOnlySpan<byte> headers, bool keepsClaims)
    {
        var written = new ArrayBufferWriter<byte>(headers.Length + Version.Length + Unverified.Length);
        for (var rest = HeaderBlock.LinesOf(headers); !rest.IsEmpty;)
        {
            var line = rest[..(rest.IndexOf(LineEnd) + LineEnd.Length)];
            rest = rest[line.Length..];
            if (!MayBeSender(line))
            {
                written.Write(line);
            }
            else if (written.WrittenCount == 0)
            {
                written.Write(Version);
            }
            else if (keepsClaims && (line.StartsWith(Unverified) ? line[Unverified.Length..] : line) is var claim && IsWellFormed(claim))
            {
                written.Write(Unverified);
                written.Write(claim);
            }
        }

        return written.WrittenCount == 0 || written.WrittenSpan.SequenceEqual(Version) ? [] : [.. written.WrittenSpan, .. LineEnd];
    }

    /// <summary>Libraries ignore the case of names, trim them, and begin a new line after a lone CR or LF. So the name may stand only in a value.</summary>
    private static bool MayBeSender(ReadOnlySpan<byte> line)
    {
        for (var isValue = false; IndexOfName(line) is >= 0 and var at; line = line[(at + Name.Length)..])
        {
            var lastBreak = line[..at].LastIndexOfAnyInRange((byte)'\n', (byte)0x1F);
            isValue = (isValue && lastBreak < 0) || line[(lastBreak + 1)..at].Contains((byte)':');
            if (!isValue)
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsWellFormed(ReadOnlySpan<byte> line) =>
        line.StartsWith(Name) && line[Name.Length] == ':' && !line[..^LineEnd.Length].ContainsAnyInRange((byte)0, (byte)0x1F);

    private static string Field(string name, string? value) => value is null ? "" : $",\"{name}\":\"{JavaScriptEncoder.Default.Encode(value)}\"";

    private byte[] Encode(string? shownUser) => HeaderBlock.Rewrite(
        [], HeaderBlock.Line(Name, Encoding.ASCII.GetBytes($"{{\"kind\":\"{kind}\"{Field("account", account)}{Field("user", shownUser)}}}")));
}
