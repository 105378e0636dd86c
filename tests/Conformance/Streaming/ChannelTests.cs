using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan.Wire;
using Xunit;

namespace Bayou.Conformance.Streaming;

public sealed class ChannelTests(StreamingServer server) : StreamingTests(server)
{
    [Theory]
    [InlineData("plain")]
    [InlineData("two words")]
    [InlineData("a.b.c.d")]
    [InlineData("ünïcode")]
    [InlineData("$dollar-and_under:colon")]
    public async Task C2_Channel_name_is_accepted(string name)
    {
        var client = await NewClientAsync();
        var channel = NewChannel(name);
        var message = client.NewMessage(channel, "x"u8);
        var subject = client.Subjects.PubPrefix + ".any";
        var answer = await client.Nats.RequestAsync(subject, Google.Protobuf.MessageExtensions.ToByteArray(message));
        Assert.Equal("", PubAck.Parser.ParseFrom(answer.Payload).Error);
        Assert.Equal(channel, (await (await client.SubscribeAsync(channel)).NextAsync()).Subject);
    }

    [Theory]
    [InlineData("two words")]
    [InlineData("x 1 0\r\n\r\nMSG\ty")]
    public async Task C2_Channel_name_breaks_no_protocol_line_of_a_consumer(string name)
    {
        var (client, channel) = (await NewClientAsync(), NewChannel(name));
        var stream = string.Concat(channel.Select(static character => char.IsWhiteSpace(character) ? '_' : character));
        await client.Nats.RequestAsync(client.Subjects.PubPrefix + ".any", Google.Protobuf.MessageExtensions.ToByteArray(client.NewMessage(channel, "x"u8)));
        await client.Nats.AskJetStreamAsync($"CONSUMER.CREATE.{stream}.c", $$$"""{"stream_name":"{{{stream}}}","config":{"durable_name":"c"}}""");
        var inbox = client.Nats.Subscribe(UniqueName.Inbox());

        client.Nats.Publish($"$JS.API.CONSUMER.MSG.NEXT.{stream}.c", "1"u8, inbox.Subject);

        var delivery = await inbox.NextAsync();
        Assert.Equal((stream, "x"), (delivery.Subject, delivery.Text));
    }

    [Fact]
    public async Task C2_Name_that_is_too_long_for_a_publish_makes_no_channel() =>
        Assert.Equal("stan: invalid subject", (await (await NewClientAsync()).TrySubscribeAsync(new string('n', 70_000))).Response.Error);

    [Fact]
    public async Task C3_Name_that_differs_only_in_case_is_refused_with_the_exact_text()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("foo");
        var clash = channel.ToUpperInvariant();
        await client.PublishAsync(channel, "x");
        var error = $"rejecting channel \"{clash}\" because channel \"{channel}\" alreay exists (different cases not allowed)";
        Assert.Equal(error, (await client.TryPublishAsync(clash, "x"u8)).Error);
        Assert.Equal(error, (await client.TrySubscribeAsync(clash)).Response.Error);
        await client.PublishAsync(channel, "still works");
    }

    [Fact]
    public async Task C6_Limit_of_messages_drops_the_oldest_and_publishers_never_notice()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("five.channel");
        await client.PublishAsync(channel, 1, 12);
        Assert.Equal(Range(8, 12), SequencesOf(await (await client.SubscribeAsync(channel)).TakeAsync(5)));
    }

    [Fact]
    public async Task C6_Limit_of_bytes_keeps_the_last_message_even_alone_above_it()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("bytes.channel");
        Assert.Equal("", (await client.TryPublishAsync(channel, new byte[5000])).Error);
        var large = await (await client.SubscribeAsync(channel)).NextAsync();
        Assert.Equal((1ul, 5000), (large.Sequence, large.Data.Length));
        for (var i = 0; i < 10; i++)
        {
            Assert.Equal("", (await client.TryPublishAsync(channel, new byte[200])).Error);
        }

        var all = await client.SubscribeAsync(channel);
        var first = await all.NextAsync();
        Assert.InRange(first.Sequence, 8ul, 9ul);
        var rest = await all.TakeAsync((int)(11 - first.Sequence));
        Assert.Equal(11ul, rest[^1].Sequence);
    }
}
