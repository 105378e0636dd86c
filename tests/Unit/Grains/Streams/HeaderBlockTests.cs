using System.Text;
using Bayou.Grains.Shared.Headers;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

public sealed class HeaderBlockTests
{
    /// <summary>One server checks a value and rewrites the block, and the next one trusts what it finds there.</summary>
    [Fact]
    public void AnyBlock_HasTheSameValueAfterARewrite()
    {
        string[] parts = ["\r\nName:", "\r\nName: ", "Name:", "\r\nOther: ", "\r\n", "\r", "\n", " ", "\t", "a", "b"];
        var random = new Random(TestSeed.Value);
        for (var round = 0; round < 20_000; round++)
        {
            var block = Encoding.ASCII.GetBytes($"NATS/1.0{string.Concat(random.GetItems(parts, random.Next(8)))}\r\n\r\n");

            var (before, after) = (HeaderBlock.FindText(block, "Name"u8), HeaderBlock.FindText(HeaderBlock.Rewrite(block, "Added: 1\r\n"), "Name"u8));

            Assert.Equal(before is null ? null : HeaderBlock.Value(before), after);
        }
    }
}
