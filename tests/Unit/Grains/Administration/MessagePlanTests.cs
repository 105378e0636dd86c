using System.Text;
using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

/// <summary>Positions in a channel that has 11 to 20 and 31 to 5,000,000.</summary>
public sealed class MessagePlanTests
{
    private static readonly HeldMessages Held = new(11, 5_000_000, [new(21, 25), new(26, 30)], Since: 4_000_000);

    [Theory]
    [InlineData(0ul, false, false, 11)]
    [InlineData(25ul, false, false, 25)]
    [InlineData(6_000_000ul, false, false, 5_000_001)]
    [InlineData(null, true, false, 4_000_000)]
    [InlineData(null, false, true, 5_000_000)]
    public void Durable_GoesOnWithinWhatThereIs(ulong? sequence, bool isTime, bool isNewest, ulong expected) => Assert.Equal(
        expected,
        MessagePlan.Find(Held, new DurablePosition { Sequence = sequence, Time = isTime ? DateTimeOffset.UnixEpoch : null, IsNewest = isNewest }));

    [Theory]
    [InlineData("abcdef", "abcd")]
    [InlineData("abcéf", "abc")]
    [InlineData("abé", "abé")]
    [InlineData("a\U0001F600bcd", "a")]
    public void CutText_EndsWithAWholeCharacter(string text, string beginning) =>
        Assert.Equal(beginning, Encoding.UTF8.GetString(MessageAdministration.Cut(Encoding.UTF8.GetBytes(text), maxBytes: 4)));
}
