using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Records;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Protocol;

/// <summary>The lines of leaf connections, those that routes have for leaves, and the blocks of their compression.</summary>
public sealed class LeafProtocolTests
{
    private const string Lines =
        "LS+ a\r\nLS+ a q 2\r\nLMSG a + r q p 2\r\nhi\r\nHMSG a r 12 13\r\nNATS/1.0\r\n\r\nx\r\nLMSG a | q 0\r\n\r\nLS- a q\r\nPING\r\nINFO {}\r\n";

    [Theory]
    [InlineData(true, "LS+ a q 2\r\n", "RS+  a [q] 2")]
    [InlineData(true, "LS- a q\r\n", "RS-  a [q]")]
    [InlineData(true, "LMSG a + r q p 2\r\nhi\r\n", "MSG  a [r] [q p] /2 [] [hi]")]
    [InlineData(false, "LS+ shop A a q 2\r\n", "RS+ <shop> A a [q] 2")]
    [InlineData(false, "LS- shop A a\r\n", "RS- <shop> A a []")]
    [InlineData(false, "LMSG shop A a r 0 2\r\nhi\r\n", "MSG <shop> A a [r] [] 0/2 [] [hi]")]
    public void Line_IsRead(bool isOfLeaf, string line, string expected) => Assert.Equal([expected], Parse(Encoding.ASCII.GetBytes(line), isOfLeaf, out _));

    [Fact]
    public void DamagedLines_EndInAnErrorAndNeverThrow()
    {
        var random = new Random(TestSeed.Value);
        var errors = 0;
        for (var run = 0; run < 50_000; run++)
        {
            var bytes = Encoding.ASCII.GetBytes(Lines);
            for (var change = random.Next(4); change >= 0; change--)
            {
                bytes[random.Next(bytes.Length)] = random.Next(2) == 0 ? (byte)random.Next(256) : " \t\r\n+|-09L"u8[random.Next(10)];
            }

            var calls = Parse(bytes.AsSpan(0, random.Next(bytes.Length + 1)), isOfLeaf: true, out var status);

            errors += status == ParseStatus.ProtocolError ? 1 : 0;
            Assert.DoesNotContain(calls, static call => call.StartsWith("MSG  ", StringComparison.Ordinal) && call[5] == ' ');
        }

        Assert.InRange(errors, 5_000, 45_000);
    }

    [Theory]
    [InlineData(0, 1), InlineData(3, 256), InlineData(61, 256), InlineData(65_536, 1), InlineData(65_536, 3), InlineData(65_536, 256)]
    public void Block_ComesBackAsItWas_AndADamagedOneIsRefusedOrFits(int size, int alphabet)
    {
        var random = new Random(TestSeed.Value);
        byte[] block = [.. Enumerable.Range(0, size).Select(_ => (byte)random.Next(alphabet))];
        var (packed, unpacked) = (new byte[S2Block.MaxEncodedBytes(size)], new byte[size]);

        var length = S2Block.Encode(block, packed);

        Assert.Equal(size, S2Block.Decode(packed.AsSpan(0, length), unpacked));
        Assert.Equal(block, unpacked);
        for (var run = 0; run < 200; run++)
        {
            packed[random.Next(length)] = (byte)random.Next(256);
            Assert.True(Xunit.Record.Exception(() => S2Block.Decode(packed.AsSpan(0, length), unpacked)) is null or InvalidDataException);
        }
    }

    private static List<string> Parse(ReadOnlySpan<byte> input, bool isOfLeaf, out ParseStatus status)
    {
        List<string> calls = [];
        var handler = new RecordingRouteHandler(calls);
        status = new RouteParser<RecordingRouteHandler>(64, 64, isOfLeaf).Parse(input, ref handler, out _, out _, out _);
        return calls;
    }
}
