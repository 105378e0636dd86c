using System.Buffers;
using System.Text;
using Bayou.Records.Encryption;

namespace Bayou.Records;

/// <summary>The encryption of a store's messages. Every <see cref="RecordBatchBuilder"/> has one, so nothing is stored without it. Any thread.</summary>
/// <param name="cipher">Null for a store without encryption.</param>
/// <param name="mayHide">Whether all servers can read messages of which this much is encrypted. Asked only when a message has such a part.</param>
public sealed class RecordEncryption(PayloadCipher? cipher, Func<HiddenPart, bool> mayHide)
{
    /// <summary>First byte of an encrypted total. A plain number never begins with it.</summary>
    private const char TotalMark = '~';

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _sealed;

    public static RecordEncryption None { get; } = OfPayloads(cipher: null);

    public PayloadCipher? Cipher => cipher;

    /// <inheritdoc cref="PayloadCipher.Settled"/>
    public Task Settled => cipher?.Settled ?? Task.CompletedTask;

    /// <summary>For NATS Streaming, whose messages have no headers of their publishers.</summary>
    public static RecordEncryption OfPayloads(PayloadCipher? cipher) => new(cipher, static _ => false);

    /// <summary>Returns headers in their stored form, encrypted if need be; valid until the next call on this thread.</summary>
    public ReadOnlySpan<byte> SealHeaders(ReadOnlySpan<byte> headers)
    {
        if (cipher is not { IsEncrypting: true } || headers.IsEmpty)
        {
            return headers;
        }

        var hidesCounters = EncryptedHeaders.HaveCounter(headers) && mayHide(HiddenPart.Counters);
        var whole = EncryptedHeaders.Complete(headers);
        if (!EncryptedHeaders.HaveSecrets(whole, hidesCounters) || !mayHide(HiddenPart.Headers))
        {
            return headers;
        }

        var target = _sealed ??= new ArrayBufferWriter<byte>();
        target.ResetWrittenCount();
        EncryptedHeaders.Encrypt(whole, hidesCounters, cipher, target);
        return target.WrittenSpan;
    }

    /// <summary>The same for the headers of a message that is encrypted already, perhaps at an earlier format level.</summary>
    internal ReadOnlySpan<byte> SealAgain(ReadOnlySpan<byte> stored) =>
        EncryptedHeaders.AreSealed(stored) && !(ShowsCounter(stored) && mayHide(HiddenPart.Counters)) ? stored : SealHeaders(OpenHeaders(stored));

    /// <summary>Whether headers have readable numbers of a counter although the store is encrypted.</summary>
    public bool ShowsCounter(ReadOnlySpan<byte> headers) => cipher is not null && EncryptedHeaders.HaveCounter(headers);

    /// <summary>Returns stored headers in plain text.</summary>
    public ReadOnlySpan<byte> OpenHeaders(ReadOnlySpan<byte> stored)
    {
        if (cipher is null || !EncryptedHeaders.AreSealed(stored))
        {
            return stored;
        }

        var plain = new byte[stored.Length];
        return EncryptedHeaders.TryDecrypt(stored, cipher, plain, out var length) ? plain.AsSpan(0, length) : stored;
    }

    /// <summary>Returns a stored payload in plain text; false if this key does not decrypt it.</summary>
    public bool TryOpenPayload(ReadOnlySpan<byte> stored, bool isEncrypted, out ReadOnlySpan<byte> payload)
    {
        if (!isEncrypted)
        {
            payload = stored;
            return true;
        }

        var plain = new byte[Math.Max(0, stored.Length - PayloadCipher.OverheadBytes)];
        payload = plain;
        return cipher?.TryDecrypt(stored, plain) == true;
    }

    /// <summary>Returns a counter's total as the log keeps it for the answer to its publisher.</summary>
    public string SealTotal(string total)
    {
        if (cipher is not { IsEncrypting: true } || !mayHide(HiddenPart.Counters))
        {
            return total;
        }

        var encrypted = new byte[total.Length + PayloadCipher.OverheadBytes];
        cipher.Encrypt(Encoding.ASCII.GetBytes(total), encrypted);
        return TotalMark + Convert.ToBase64String(encrypted);
    }

    public string OpenTotal(string stored) =>
        stored is [TotalMark, .. var text] && TryOpenPayload(Convert.FromBase64String(text), isEncrypted: true, out var total)
            ? Encoding.ASCII.GetString(total)
            : stored;
}

/// <summary>Parts of messages that are encrypted beside their payloads, each from some format level on.</summary>
public enum HiddenPart
{
    /// <summary>The headers of applications.</summary>
    Headers,

    /// <summary>The increments of counters, and their totals in headers and answers.</summary>
    Counters,
}
