using System.Text;
using Bayou.Gateway.JetStream;
using Bayou.Records.Encryption;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>Headers in an encrypted store.</summary>
public sealed class StoredMessagesTests
{
    private static readonly PayloadCipher Cipher = new("key", CipherKind.Aes);

    private readonly StoredMessages _messages = new(Cipher, static () => true);

    [Theory]
    [InlineData("NATS/1.0\r\nCard: secret\r\n\r\n", null)]
    [InlineData("NATS/1.0 200 OK\r\nNats-Rollup: sub\r\nA: secret\r\nA: \r\n\r\n", null)]
    [InlineData("NATS/1.0\r\nBayou-Encrypted: secret\r\n\r\n", null)]
    [InlineData("NATS/1.0\r\nA: secret\r\nKV-Operation: DEL\r\nB: secret\r\n\r\n", "NATS/1.0\r\nKV-Operation: DEL\r\nA: secret\r\nB: secret\r\n\r\n")]
    public void LinesOfApplications_AreHidden_AndComeBackBehindThoseForTheServer(string headers, string? expected)
    {
        var stored = Seal(_messages, headers);
        Assert.DoesNotContain("secret", stored, StringComparison.Ordinal);
        Assert.Equal(expected ?? headers, Open(stored));
    }

    [Theory]
    [InlineData("")]
    [InlineData("NATS/1.0\r\n\r\n")]
    [InlineData("NATS/1.0\r\nNats-Msg-Id: 1\r\nKV-Operation: PURGE\r\n\r\n")]
    [InlineData("no header block")]
    public void BlockWithoutSuchLines_IsStoredAsItIs(string headers) => Assert.Equal((headers, headers), (Seal(_messages, headers), Open(headers)));

    [Theory]
    [InlineData("NATS/1.0\r\nCard: 7\r\n\r\n")]
    [InlineData("NATS/1.0\r\nBayou-Encrypted: !\r\n\r\n")]
    [InlineData("NATS/1.0\r\nBayou-Encrypted: AAAA\r\n\r\n")]
    public void BeforeAllServersKnowTheFormat_HeadersStayReadable_AndAreReadLater(string headers) =>
        Assert.Equal((headers, headers), (Seal(new StoredMessages(Cipher, static () => false), headers), Open(headers)));

    private static string Seal(StoredMessages messages, string headers) => Encoding.UTF8.GetString(messages.SealHeaders(Encoding.UTF8.GetBytes(headers)));

    private string Open(string stored)
    {
        using var headers = _messages.OpenHeaders(Encoding.UTF8.GetBytes(stored));
        return Encoding.UTF8.GetString(headers.Bytes);
    }
}
