using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Hosting;
using Bayou.Records;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NATS.Client.Core;
using Xunit;
using Record = Bayou.Records.Record;

namespace Bayou.NatsNet;

/// <summary>
/// The smallest protocol on channels: it stores what core NATS publishes on a subject, and sends it to subscribers. Channels, consensus and storage know
/// nothing of it.
/// </summary>
public sealed class SecondProtocolTests
{
    private const int Recordings = 77;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Protocol_needs_two_encoders()
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        IServiceProvider? services = null;
        builder.AddFeature(new ServerFeature(
            "Recordings", static (server, _) => server.Services.AddSingleton<IReceiverProtocol, Player>(), (server, _) => services = server.Services));
        builder.AddBayou("-a", "127.0.0.1", "-p", "-1", "-st", "memory");
        using var application = builder.Build();
        await application.StartAsync(Token);
        services!.GetRequiredService<SubjectRouter>().Subscribe("songs"u8, new Recorder(services!.GetRequiredService<ChannelClient>()));

        await using var client = new NatsConnection(application.Services.GetRequiredService<BayouServer>().ClientOptions);
        for (var i = 0; i < 1000; i++)
        {
            await client.PublishAsync("songs", i, cancellationToken: Token);
        }

        await client.PingAsync(Token);
        await using var listener = await client.SubscribeCoreAsync<int>("radio", cancellationToken: Token);
        await client.PingAsync(Token);
        var recordings = services!.GetRequiredService<IGrainFactory>().GetStream("recordings");
        var radio = new ConsumerSettings { Name = "radio", Protocol = Recordings, Address = "radio", Acks = ConsumerAcks.None };
        var created = await LeaderCalls.RetryAsync(TimeProvider.System, () => recordings.PutConsumerAsync(radio, ConsumerIntent.Create), Token);
        Assert.Equal(ConsumerOutcome.Done, created?.Outcome);
        for (var i = 0; i < 1000; i++)
        {
            Assert.Equal(i, (await listener.Msgs.ReadAsync(Token)).Data);
        }

        await application.StopAsync(Token);
    }

    /// <summary>
    /// Stores messages that arrive together as one batch. Each batch says that all before it are under way, so that the channel keeps their order.
    /// </summary>
    private sealed class Recorder(ChannelClient channels) : IInternalSubscriber
    {
        private readonly RecordBatchBuilder _batch = new(RecordEncryption.None);
        private uint _count;

        public void OnMessage(in PublishedMessage message) => _batch.Add(NewRecord.Of(message.Subject, message.ReplyTo, [], message.Headers, message.Payload));

        public void OnReadCompleted(IPublisher publisher) =>
            _ = channels.AppendAsync(new ChannelName("recordings"), new BatchBytes(_batch.Build(Recordings, ++_count, ahead: _count - 1)));
    }

    /// <summary>Publishes the stored messages.</summary>
    private sealed class Player(SubjectRouter router) : IReceiverProtocol
    {
        public int Number => Recordings;

        public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox) =>
            new Writer(router.CreatePublisher(), System.Text.Encoding.UTF8.GetBytes(inbox));

        private sealed class Writer(InternalPublisher publisher, byte[] inbox) : IReceiverWriter
        {
            public bool IsHeard => publisher.Reaches(inbox);

            public bool TryWrite(in Record message, in DeliveryNumbers numbers) => publisher.Publish(inbox, message.ReplyTo, message.Payload).ReceiverCount > 0;

            public void Tell(ReceiverNotice notice, long pendingMessages = 0, long pendingBytes = 0)
            {
                // The smallest protocol has no answers.
            }

            public ValueTask FlushAsync()
            {
                publisher.Flush();
                return ValueTask.CompletedTask;
            }
        }
    }
}
