using System.Text;
using System.Text.Json;
using Bayou.Grains.Shared.Headers;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

public sealed class SenderHeaderTests
{
    private static readonly SenderHeader Till = new("client", "shop", "till");

    [Theory]
    [InlineData("Bayou-Sender: x")]
    [InlineData("Bayou-Sender:x\r\nBayou-Sender: y")]
    [InlineData("bayou-sender: x")]
    [InlineData("BAYOU-SENDER : x")]
    [InlineData(" \tBayou-Sender: x")]
    [InlineData("Other: a\nBayou-Sender: x")]
    [InlineData("Other: a\rBayou-Sender: x")]
    [InlineData("Other: Bayou-Sender\nBayou-Sender: x")]
    [InlineData("Unverified-Bayou-Sender: x")]
    public void EverySpelling_IsRemoved(string lines)
    {
        Assert.Equal("NATS/1.0\r\nA: 1\r\nB: 2\r\n\r\n", Text(SenderHeader.Remove(Bytes($"NATS/1.0\r\nA: 1\r\n{lines}\r\nB: 2\r\n\r\n"))));
        Assert.Equal("", Text(SenderHeader.Remove(Bytes($"NATS/1.0\r\n{lines}\r\n\r\n"))));
    }

    [Theory]
    [InlineData("Bayou-Sender: x\r\nA: 1\r\n\r\n")]
    [InlineData("NATS/1.0\nBayou-Sender: x\r\nA: 1\r\n\r\n")]
    [InlineData("NATS/1.0\r\nA: 1\r\n\r\nBayou-Sender: x\r\n\r\n")]
    [InlineData("NATS/1.0\r\nA: 1\r\nBayou-Sender: x")]
    public void HeaderOutsideTheLinesOfABlock_IsRemoved(string block) => Assert.Equal("NATS/1.0\r\nA: 1\r\n\r\n", Text(SenderHeader.Remove(Bytes(block))));

    [Theory]
    [InlineData("NATS/1.0\r\nNote: see Bayou-Sender: and bayou-sender\r\n\r\n")]
    [InlineData("NATS/1.0\r\nyyyyyyyyyyyyyy: Bayou-Sende")]
    [InlineData("y")]
    public void OtherHeaders_Stay(string block) => Assert.Equal(block, Text(SenderHeader.Remove(Bytes(block))));

    [Fact]
    public void Sender_ComesFirst() => Assert.Equal(
        "NATS/1.0\r\nBayou-Sender: {\"kind\":\"client\",\"account\":\"shop\",\"user\":\"till\"}\r\nA: 1\r\n\r\n",
        Text(SenderHeader.Join(Till.Block, "NATS/1.0\n\n\r\nA: 1\r\n\r\n"u8)));

    [Fact]
    public void AnyName_IsOneValue()
    {
        const string User = "zoë\",\"user\":\"ann\\\r\nNats-Rollup: all";
        var block = new SenderHeader("client", "shop", User).Block;
        Assert.Equal(3, block.AsSpan().Count((byte)'\n'));
        Assert.Equal(User, JsonElement.Parse(HeaderBlock.Find(block, "Bayou-Sender"u8)).GetProperty("user").GetString());
    }

    [Fact]
    public void ClaimOfAnotherSystem_IsMarkedOnce()
    {
        var marked = SenderHeader.Distrust("NATS/1.0\r\nBayou-Sender: x\r\nBayou-Sender: y\nBayou-Sender: z\r\nbayou-sender: z\r\n\r\n"u8);
        Assert.Equal("NATS/1.0\r\nUnverified-Bayou-Sender: x\r\n\r\n", Text(marked));
        Assert.Equal(Text(marked), Text(SenderHeader.Distrust(marked)));
    }

    [Fact]
    public void MessageWithoutASender_LendsNone() => Assert.Equal("", Text(SenderHeader.Replace(Till.Block, "NATS/1.0\r\nA: 1\r\n\r\n"u8)));

    private static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);
}
