using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class MetadataKeysTests
{
    private static readonly JetStreamLimits Alone = new();

    [Theory]
    [InlineData("bayou.stna")]
    [InlineData("Bayou.Stan")]
    [InlineData(" bayou.stan")]
    [InlineData("bayou.takes_over")]
    public void UnknownKey_IsRefusedWithTheRightOneNamed(string key)
    {
        var error = StreamRules.Create("S", Stream(key, "on"), Alone, out _);
        Assert.Equal(10052, error?.ErrorCode);
        Assert.StartsWith($"metadata key \"{key}\" is unknown: a stream takes bayou.capture, ", error!.Description, StringComparison.Ordinal);
        Assert.EndsWith(" bayou.stan", error.Description, StringComparison.Ordinal);
    }

    [Fact]
    public void WrongValue_IsRefusedWithTheRightOnesNamed() => Assert.Equal(
        "metadata key \"bayou.stan\" must be on or off, not \"yes\"", StreamRules.Create("S", Stream("bayou.stan", "yes"), Alone, out _)?.Description);

    [Theory]
    [InlineData("bayou.stan", "true")]
    [InlineData("bayou.capture", "off")]
    [InlineData("bayou.channel", "orders.new")]
    [InlineData("bayou.copying", "on")]
    [InlineData("bayous", "many")]
    public void OwnKeysAndThoseOfApplications_AreTaken(string key, string value) => Assert.Null(StreamRules.Create("S", Stream(key, value), Alone, out _));

    [Theory]
    [InlineData("bayou.colour", "green")]
    [InlineData("bayou.stan", "yes")]
    public void KeyThatAnEarlierVersionStored_StaysThroughUpdatesAndRepeatedCreations(string key, string value)
    {
        var (current, consumers) = (StreamRules.WithDefaults(Stream(key, value), Alone), new Dictionary<string, ConsumerConfig>());
        Assert.Null(StreamRules.Update(current, current with { MaxMessages = 5 }, Alone, consumers, out _));
        Assert.Null(StreamRules.Create("S", Stream(key, value), Alone, out _, _ => current));
        Assert.NotNull(StreamRules.Update(current, Stream("bayou.other", value), Alone, consumers, out _));
    }

    private static StreamConfig Stream(string key, string value) => new() { Name = "S", Metadata = new Dictionary<string, string> { [key] = value } };
}
