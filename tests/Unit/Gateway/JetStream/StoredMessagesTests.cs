using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Records;
using Bayou.Records.Encryption;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Headers in an encrypted store.</summary>
public sealed class StoredMessagesTests
{
    private static readonly PayloadCipher Cipher = new("key", CipherKind.Aes);

    private readonly RecordEncryption _encryption = new(Cipher, static _ => true);

    [Theory]
    [InlineData("NATS/1.0\r\nCard: secret\r\n\r\n", null)]
    [InlineData("NATS/1.0 200 OK\r\nNats-Rollup: sub\r\nA: secret\r\nA: \r\n\r\n", null)]
    [InlineData("NATS/1.0\r\nBayou-Encrypted: secret\r\n\r\n", null)]
    [InlineData("NATS/1.0\r\nA: secret\r\nKV-Operation: DEL\r\nB: secret\r\n\r\n", "NATS/1.0\r\nKV-Operation: DEL\r\nA: secret\r\nB: secret\r\n\r\n")]
    [InlineData("NATS/1.0\r\nA: b\r\n\r\nNats-Stream-Source: secret\r\n\r\n", null)]
    [InlineData("NATS/1.0\r\nA: secret\r\n", "NATS/1.0\r\nA: secret\r\n\r\n")]
    [InlineData("NATS/1.0\r\nA: b\r\nNats-Rollup: secret", "NATS/1.0\r\nA: b\r\n\r\nNats-Rollup: secret\r\n\r\n")]
    [InlineData("NATS/1.0\r\n\r\nsecret", "NATS/1.0\r\n\r\nsecret\r\n\r\n")]
    [InlineData("NATS/1.0\nA: secret\n\n", "NATS/1.0\r\n\r\nNATS/1.0\nA: secret\n\n\r\n\r\n")]
    public void LinesOfApplications_AreHidden_AndComeBackBehindThoseForTheServer(string headers, string? expected)
    {
        var stored = Seal(_encryption, headers);
        Assert.DoesNotContain("secret", stored, StringComparison.Ordinal);
        Assert.Equal(expected ?? headers, Open(stored));
    }

    [Theory]
    [InlineData("")]
    [InlineData("NATS/1.0\r\n\r\n")]
    [InlineData("NATS/1.0\r\nNats-Msg-Id: 1\r\nKV-Operation: PURGE\r\n\r\n")]
    public void BlockWithoutSuchLines_IsStoredAsItIs(string headers) => Assert.Equal((headers, headers), (Seal(_encryption, headers), Open(headers)));

    [Theory]
    [InlineData("NATS/1.0\r\nCard: 7\r\n\r\n")]
    [InlineData("NATS/1.0\r\nBayou-Encrypted: !\r\n\r\n")]
    [InlineData("NATS/1.0\r\nBayou-Encrypted: AAAA\r\n\r\n")]
    public void BeforeAllServersKnowTheFormat_HeadersStayReadable_AndAreReadLater(string headers) =>
        Assert.Equal((headers, headers), (Seal(new RecordEncryption(Cipher, static _ => false), headers), Open(headers)));

    [Fact]
    public void NumbersOfCounters_AreHidden_OnceAllServersCanCountWithThem()
    {
        const string Headers = "NATS/1.0\r\nNats-Incr: +7654321\r\nNats-Counter-Sources: 7654321\r\n\r\n";
        var earlier = new RecordEncryption(Cipher, static part => part == HiddenPart.Headers);
        Assert.Equal((Headers, "7654321"), (Seal(earlier, Headers), earlier.SealTotal("7654321")));

        var (stored, total) = (Seal(_encryption, Headers), _encryption.SealTotal("7654321"));
        Assert.DoesNotContain("7654321", stored + total, StringComparison.Ordinal);
        Assert.Equal((Headers, "7654321"), (Open(stored), _encryption.OpenTotal(total)));
    }

    private static string Seal(RecordEncryption store, string headers) => Encoding.UTF8.GetString(store.SealHeaders(Encoding.UTF8.GetBytes(headers)));

    private string Open(string stored)
    {
        using var headers = new StoredMessages(_encryption).OpenHeaders(Encoding.UTF8.GetBytes(stored));
        return Encoding.UTF8.GetString(headers.Bytes);
    }
}
