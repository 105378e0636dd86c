using Bayou.Gateway.Mqtt.Stores;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

/// <summary>A restored session at position 9, beside a log that was restored up to sequence 5.</summary>
public sealed class SessionBoundsTests
{
    [Theory]
    [InlineData(null, 5)]
    [InlineData(200L, 5)]
    [InlineData(50L, 9)]
    public void Session_IsPutBack_UnlessTheLogWentOnBeforeItWasWritten(long? passedAt, int position)
    {
        var bounds = new SessionBounds(Version: 1, Log: 5, Retained: 5) { LogPassedAt = passedAt, RetainedPassedAt = passedAt };
        var record = new SessionRecord { ClientId = "device", Position = 9, Subscriptions = [new() { Filter = "a", RetainedAfter = 9 }] };
        var result = bounds.At(written: 100).PutBack(record);
        Assert.Equal((ulong)position, result.Position);
        Assert.Equal((ulong)position, result.Subscriptions[0].RetainedAfter);
    }
}
