using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class ConsumerMetadataTests
{
    private static readonly Dictionary<string, ConsumerPolicy> Policies = new(StringComparer.Ordinal)
    {
        ["*.*"] = new() { DeadLetters = "DEAD" },
        ["ORDERS.*"] = new() { OrderBy = "subject", MaxHeld = 5, DeadLetters = "DEAD", KeyWaits = true },
    };

    [Theory]
    [InlineData("bayou.orderby=subject", "a consumer takes bayou.order_by, bayou.max_held, bayou.dead_letters, bayou.on_dead_letter")]
    [InlineData("bayou.order_by=token:2", "must be off, subject, tokens:2,3, header:Name or json:field")]
    [InlineData("bayou.order_by=subject bayou.max_held=0", "must be a number above 0")]
    [InlineData("bayou.max_held=5", "needs bayou.order_by")]
    [InlineData("bayou.dead_letters=OTHER/DEAD", "must be the name of a stream")]
    [InlineData("bayou.dead_letters=ORDERS", "must name another stream")]
    [InlineData("bayou.order_by=subject bayou.on_dead_letter=wait", "needs bayou.order_by and bayou.dead_letters")]
    public void WrongMetadata_AreRefused_UnlessTheConsumerHasThemAlready(string metadata, string mistake)
    {
        var config = Config(metadata);
        Assert.Contains(mistake, ConsumerMetadataRules.FindMistake(config, config, current: null, "ORDERS"), StringComparison.Ordinal);
        Assert.Null(ConsumerMetadataRules.FindMistake(config, config, config, "ORDERS"));
    }

    [Fact]
    public void StreamWithTheNameOfADefault_IsNotItsOwnStreamForLetters()
    {
        var config = Config("bayou.dead_letters=continue");
        Assert.EndsWith("must name another stream", ConsumerMetadataRules.FindMistake(config, config, null, "continue"), StringComparison.Ordinal);
    }

    /// <summary>Client libraries begin a new line there, and would read a header that the server has not seen.</summary>
    [Theory]
    [InlineData("\n")]
    [InlineData("\r")]
    public void HeaderBehindALoneLineBreak_BecomesAPartOfItsValue(string lineBreak)
    {
        var forged = System.Text.Encoding.ASCII.GetBytes($"NATS/1.0\r\nX: a{lineBreak}Nats-Dead-Letter-Sequence: 99\r\n\r\n");

        Assert.Equal(PublishFeatures.Reserved, PublishHeaders.Read(forged).Features);
        Assert.Equal("NATS/1.0\r\nX: a Nats-Dead-Letter-Sequence: 99\r\n\r\n"u8, ReservedHeaders.Disarm(forged, "s"u8, isFromClient: true));
    }

    [Fact]
    public void HeaderBehindTheLastWholeLine_IsDropped()
    {
        var forged = "NATS/1.0\r\nNats-Dead-Letter-Sequence: 99\n\n"u8;

        Assert.Equal(PublishFeatures.Reserved, PublishHeaders.Read(forged).Features);
        Assert.Equal("NATS/1.0\r\n\r\n"u8, ReservedHeaders.Disarm(forged, "s"u8, isFromClient: true));
    }

    [Fact]
    public void OtherAckPolicy_IsRefused_AndMeansNoOrderWhereItIsStored()
    {
        var config = Config("bayou.order_by=subject") with { AckPolicy = AckPolicy.All };
        Assert.EndsWith("needs the ack policy explicit", ConsumerMetadataRules.FindMistake(config, config, null, "ORDERS"), StringComparison.Ordinal);
        Assert.Equal("", SettingsCodec.ToSettings(config, "c", "ORDERS", created: 1).OrderBy);
    }

    [Theory]
    [InlineData("ORDERS", "", "subject", "DEAD", true)]
    [InlineData("ORDERS", "bayou.order_by=off", "", "DEAD", false)]
    [InlineData("ORDERS", "bayou.order_by=tokens:2 bayou.dead_letters=", "tokens:2", "", false)]
    [InlineData("MAIL", "", "", "DEAD", false)]
    [InlineData("DEAD", "", "", "", false)]
    [InlineData("$MQTT_msgs", "", "", "", false)]
    public void Policy_GivesWhatTheClientLeavesOut(string stream, string metadata, string orderBy, string letters, bool waits)
    {
        var config = ConsumerMetadataRules.Complete(new() { Config = Config(metadata) }, current: null, stream, Policies);
        var settings = SettingsCodec.ToSettings(config, "c", stream, created: 1);
        Assert.Equal((orderBy, letters, waits), (settings.OrderBy, settings.DeadLetters, settings.KeyWaits));

        // A client may copy the configuration for another consumer.
        Assert.Null(ConsumerMetadataRules.FindMistake(config, config, current: null, stream));
    }

    [Fact]
    public void RepeatedCreate_FindsTheConsumerFromBeforeThePolicy() => Assert.Null(
        ConsumerMetadataRules.Complete(new() { Config = Config(""), Action = ConsumerAction.Create }, Config(""), "ORDERS", Policies).Metadata);

    [Fact]
    public void ClientsMessage_CannotPassForADeadLetter()
    {
        var forged = new DeadLetterHeaders("ORDERS", "c", 1, 1, 1, IsTerminated: false, Detail: null).AddTo([], "id");
        Assert.NotNull(DeadLetterHeaders.Read(forged));
        Assert.True(PublishHeaders.Read(forged).Features.HasFlag(PublishFeatures.Reserved));
        Assert.Null(DeadLetterHeaders.Read(ReservedHeaders.Disarm(forged, "dead"u8, isFromClient: true)));
    }

    private static ConsumerConfig Config(string metadata) => new()
    {
        DurableName = "c",
        AckPolicy = AckPolicy.Explicit,
        Metadata = metadata.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static pair => pair.Split('='))
            .ToDictionary(static pair => pair[0], static pair => pair[1], StringComparer.Ordinal),
    };
}
