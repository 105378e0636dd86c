using System.Text;
using Bayou.Records;
using Bayou.Records.Encryption;
using Xunit;

namespace Bayou.Unit.Records;

/// <summary>Payloads that are encrypted before they are stored.</summary>
[Trait("Features", "S6")]
public sealed class PayloadCipherTests
{
    [Fact]
    public void NewKey_WaitsForTheOthersAndKeepsTheOneBeforeIt()
    {
        using var old = new PayloadCipher("first", CipherKind.Aes);
        using var changing = new PayloadCipher("second", CipherKind.Aes, "first");
        using var later = new PayloadCipher("second", CipherKind.Aes);
        var (before, after, plain) = (new byte[PayloadCipher.OverheadBytes + 1], new byte[PayloadCipher.OverheadBytes + 1], new byte[1]);
        changing.Wait(isPlain: false);
        changing.Encrypt([7], before);
        changing.Switch();
        changing.Encrypt([8], after);

        Assert.Equal((true, false, false), (old.TryDecrypt(before, plain), old.TryDecrypt(after, plain), later.TryDecrypt(before, plain)));
        later.Learn(changing.WrapFormer());
        Assert.True(later.TryDecrypt(before, plain));
        Assert.Equal((7, false, true), (plain[0], later.IsUnderKey(before), later.IsUnderKey(after)));
    }

    [Theory]
    [InlineData(CipherKind.Aes, 0)]
    [InlineData(CipherKind.Aes, 1)]
    [InlineData(CipherKind.Aes, 100_000)]
    [InlineData(CipherKind.ChaCha, 0)]
    [InlineData(CipherKind.ChaCha, 1000)]
    public void Payload_IsReadByEveryProcessWithTheKey(CipherKind kind, int length)
    {
        using var writer = new PayloadCipher("key", kind);
        using var reader = new PayloadCipher("key", CipherKind.Aes);
        var payload = Enumerable.Range(0, length).Select(static i => (byte)i).ToArray();
        var encrypted = Encrypt(writer, payload);
        Assert.Equal((byte)kind, encrypted[0]);
        Assert.Equal(payload, Decrypt(writer, encrypted));
        Assert.Equal(payload, Decrypt(reader, encrypted));
    }

    [Fact]
    public void EqualPayloads_LookDifferent()
    {
        using var one = new PayloadCipher("key", CipherKind.Aes);
        using var other = new PayloadCipher("key", CipherKind.Aes);
        var payload = Encoding.ASCII.GetBytes(new string('x', 64));
        string[] encrypted = [.. new[] { one, one, other }.Select(cipher => Convert.ToHexString(Encrypt(cipher, payload)[25..]))];
        Assert.Equal(3, encrypted.Distinct(StringComparer.Ordinal).Count());
        Assert.All(encrypted, static text => Assert.DoesNotContain(Convert.ToHexString("xxxx"u8), text, StringComparison.Ordinal));
    }

    [Fact]
    public void WhateverIsChanged_IsNoticed()
    {
        using var cipher = new PayloadCipher("key", CipherKind.Aes);
        var encrypted = Encrypt(cipher, "payload"u8);
        for (var i = 0; i < encrypted.Length; i++)
        {
            byte[] changed = [.. encrypted];
            changed[i] ^= 0x40;
            Assert.Null(Decrypt(cipher, changed));
        }

        Assert.Null(Decrypt(cipher, encrypted.AsSpan(0, encrypted.Length - 1)));
        Assert.False(cipher.TryDecrypt(encrypted.AsSpan(0, PayloadCipher.OverheadBytes - 1), []));
    }

    [Fact]
    public void AnotherKey_OpensNothing_AndHasAnotherFingerprint()
    {
        using var cipher = new PayloadCipher("key", CipherKind.Aes);
        using var same = new PayloadCipher("key", CipherKind.ChaCha);
        using var other = new PayloadCipher("kez", CipherKind.Aes);
        Assert.Null(Decrypt(other, Encrypt(cipher, "payload"u8)));
        Assert.Equal(PayloadCipher.FingerprintBytes, cipher.Fingerprint.Length);
        Assert.Equal(cipher.Fingerprint.ToArray(), same.Fingerprint.ToArray());
        Assert.NotEqual(cipher.Fingerprint.ToArray(), other.Fingerprint.ToArray());
    }

    [Fact]
    public void ManyThreads_EncryptAndDecryptAtOnce()
    {
        using var cipher = new PayloadCipher("key", CipherKind.Aes);
        var encrypted = new byte[1000][];
        Parallel.For(0, encrypted.Length, i => encrypted[i] = Encrypt(cipher, BitConverter.GetBytes(i)));
        Parallel.For(0, encrypted.Length, i => Assert.Equal(BitConverter.GetBytes(i), Decrypt(cipher, encrypted[i])));
        Assert.Equal(encrypted.Length, encrypted.Select(static bytes => BitConverter.ToUInt64(bytes, 17)).Distinct().Count());
    }

    [Fact]
    public void Record_SaysWhetherItsPayloadIsEncrypted()
    {
        using var cipher = new PayloadCipher("key", CipherKind.Aes);
        var builder = new RecordBatchBuilder(RecordEncryption.OfPayloads(cipher));
        builder.Add(NewRecord.Of([], "reply"u8, "guid"u8, [], "secret"u8));
        builder.AddSkipped();
        builder.Add(NewRecord.Of([], [], [], [], Encrypt(cipher, "copied"u8), isEncrypted: true));
        var bytes = builder.Build(1, 1);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(bytes, out var batch));
        Assert.Equal(RecordBatchError.None, batch.Verify());
        var read = new List<string>();
        foreach (var record in batch)
        {
            var payload = record.IsEncrypted ? Decrypt(cipher, record.Payload) : record.Payload.ToArray();
            read.Add(
                $"{Encoding.ASCII.GetString(record.ReplyTo)}/{Encoding.ASCII.GetString(record.MessageId)}/{record.IsEncrypted}/"
                    + $"{Encoding.ASCII.GetString(payload!)}");
        }

        Assert.Equal(["reply/guid/True/secret", "//False/", "//True/copied"], read);
        Assert.Equal(-1, bytes.Span.IndexOf("secret"u8));
    }

    private static byte[] Encrypt(PayloadCipher cipher, ReadOnlySpan<byte> payload)
    {
        var target = new byte[payload.Length + PayloadCipher.OverheadBytes];
        cipher.Encrypt(payload, target);
        return target;
    }

    private static byte[]? Decrypt(PayloadCipher cipher, ReadOnlySpan<byte> encrypted)
    {
        var target = new byte[encrypted.Length - PayloadCipher.OverheadBytes];
        return cipher.TryDecrypt(encrypted, target) ? target : null;
    }
}
