using System.Reflection;
using System.Text;
using System.Threading.Channels;
using Bayou.Gateway;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Clients;
using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Listeners;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.TestKit;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>
/// A gateway without sockets: stream S with the subject <c>s</c>, channel foo of NATS Streaming, and the API of JetStream, which answer when the test says so.
/// </summary>
internal sealed class InProcessGateway : IAsyncDisposable
{
    private readonly ServiceProvider _services;
    private readonly ChannelClient _channels;
    private readonly InternalPublishers _replies;

    /// <param name="cluster">Answers the API's calls in place of <see cref="Streams"/>.</param>
    /// <param name="requestTimeout">Null for the default.</param>
    /// <param name="waitsForCatalog">Whether requests wait until the test has <see cref="Catalog"/> follow the cluster.</param>
    public InProcessGateway(IGrainFactory? cluster = null, TimeSpan? requestTimeout = null, bool waitsForCatalog = false)
    {
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddSingleton(static provider => new AdvertisedAddresses(provider.GetRequiredService<CurrentSettings>(), static () => 4222, static () => 0));
        services.AddGateway(new GatewayOptions());
        _services = services.BuildServiceProvider();
        Backlog = new PublishBacklog(TimeProvider.System, Log, limit: 0);
        var router = _services.GetRequiredService<SubjectRouter>();
        var channels = ChannelPublisherTests.ClientOf(Channel);
        var replies = new InternalPublishers(router);
        (_channels, _replies) = (channels, replies);
        router.Subscribe("s"u8, Listen(new StreamSettings { Name = "S", Channel = "*S" }));

        var service = new StreamingService(router, new StreamingOptions(), TimeProvider.System);
        var sessions = new SessionCache(DispatchProxy.Create<IGrainFactory, ChannelPublisherTests.NoGrains>(), static () => true, TimeProvider.System);
        sessions.Add(new SessionInfo(new ClientId("me"), new SessionEpoch(1), default, "_INBOX.heartbeats"));
        router.Subscribe("_STAN.pub.>"u8, new PublishSubscriber(
            new PublishRights("_STAN.pub"), sessions, replies,
            new ChannelPublishers(channels, Backlog, replies, new StanPubAcks(NullLogger.Instance), NullLogger.Instance), Backlog,
            service, new StreamingTraffic(), NullLogger.Instance));

        var grains = DispatchProxy.Create<IGrainFactory, SlowStreams>();
        Streams = (SlowStreams)grains;
        var accounts = _services.GetRequiredService<AccountTable>();
        Catalog = new StreamCatalog(
            accounts, cluster ?? grains, stream => Listen(stream), InterestScope.OwnClients, new ClientGate(default, TimeProvider.System),
            new FakeTimeProvider(), NullLogger.Instance);
        Api = new JetStreamApi(
            accounts.Global, Catalog, new GatewayOptions(), _services.GetRequiredService<ServerIdentity>(), cluster ?? grains, channels,
            new StoredMessages(RecordEncryption.None), new ApiCounts(), _services.GetRequiredService<CurrentSettings>(), TimeProvider.System,
            NullLogger.Instance)
        {
            RequestTimeout = requestTimeout ?? new StreamingOptions().RequestTimeout,
            Ready = waitsForCatalog ? Catalog.Known : Task.CompletedTask,
        };
        Api.Offer(service, InterestScope.OwnClients);
    }

    public JetStreamApi Api { get; }

    /// <summary>Empty until a test has it follow the cluster. Its clock stands still.</summary>
    public StreamCatalog Catalog { get; }

    public SlowChannel Channel { get; } = new();

    /// <summary>The format level of the oldest server in the cluster.</summary>
    public int KnownLevel { get; set; } = int.MaxValue;

    public SlowStreams Streams { get; }

    public LineLog Log { get; } = new();

    public PublishBacklog Backlog { get; }

    public ConnectionRegistry Registry => _services.GetRequiredService<ConnectionRegistry>();

    public Account Account => _services.GetRequiredService<AccountTable>().Global;

    public SubjectRouter Router => _services.GetRequiredService<SubjectRouter>();

    /// <summary>The receiver of a stream's publishes. Only a server of a super-cluster has the last two arguments.</summary>
    public StreamPublisher Listen(StreamSettings stream, BrokenRuns? runs = null, (HoldQuota, PublishSender)? handover = null) => new(
        stream, domain: null,
        acks => new ChannelPublisher(
            new ChannelName(stream.Channel), _channels, Backlog, _replies, acks, static _ => { }, NullLogger.Instance, RecordEncryption.None),
        level => level <= KnownLevel, Backlog, _replies, new BatchQuota(new BatchLimits(), TimeProvider.System),
        new Advisories(_replies, "$G", domain: null, TimeProvider.System))
    {
        BrokenRuns = runs,
        Handover = handover,
    };

    public InProcessClient Connect() => _services.GetRequiredService<InProcessClients>().Connect();

    /// <summary>Connects a client, which is logged in.</summary>
    public async Task<InProcessClient> ConnectAsync()
    {
        var client = Connect();
        await SendAsync(client, "CONNECT {\"verbose\":false,\"pedantic\":false}\r\nPING\r\n");
        await ReadUntilAsync(client, "PONG\r\n");
        return client;
    }

    /// <summary>Stops what the gateway stops first.</summary>
    public Task StopAsync() => _services.GetRequiredService<ClientDrain>().StoppingAsync(TestContext.Current.CancellationToken);

    public ValueTask DisposeAsync() => _services.DisposeAsync();

    public static async Task SendAsync(InProcessClient client, string text) =>
        await client.Output.WriteAsync(Encoding.Latin1.GetBytes(text), TestContext.Current.CancellationToken);

    /// <summary>Reads what the server sends, to the end of this text.</summary>
    public static async Task ReadUntilAsync(InProcessClient client, string end)
    {
        while (true)
        {
            var result = await client.Input.ReadAsync(TestContext.Current.CancellationToken);
            var text = Encoding.ASCII.GetString(result.Buffer);
            var found = text.IndexOf(end, StringComparison.Ordinal);
            if (found >= 0)
            {
                client.Input.AdvanceTo(result.Buffer.GetPosition(found + end.Length));
                return;
            }

            Assert.False(result.IsCompleted);
            client.Input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
        }
    }

    /// <summary>A channel that answers when the test says so.</summary>
    public sealed class SlowChannel : IChannelPorts, IChannelPort
    {
        private readonly Channel<(int Count, TaskCompletionSource<PublishResult> Answer)> _calls =
            System.Threading.Channels.Channel.CreateUnbounded<(int, TaskCompletionSource<PublishResult>)>();

        private ulong _next = 1;

        /// <summary>Why it takes no message; null if it does.</summary>
        public string? Refusal { get; set; }

        public IChannelPort Find(ChannelName channel) => this;

        public Task<PublishResult?> CreateAsync(ChannelName channel) => throw new NotSupportedException("It is there.");

        public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => false;

        public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);

        public Task<PublishResult> Enqueue(BatchBytes batch)
        {
            Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(batch.Bytes, out var records));
            var answer = new TaskCompletionSource<PublishResult>(TaskCreationOptions.RunContinuationsAsynchronously);
            Assert.True(_calls.Writer.TryWrite((records.Count, answer)));
            return answer.Task;
        }

        public void Run()
        {
        }

        /// <summary>Waits for a call that is not answered.</summary>
        public async Task NextCallAsync() => Assert.True(await SoonAsync(_calls.Reader.WaitToReadAsync(TestContext.Current.CancellationToken)));

        /// <summary>Answers calls until they had so many messages in all.</summary>
        public async Task AnswerUntilAsync(int count)
        {
            while (count > 0)
            {
                var call = await SoonAsync(_calls.Reader.ReadAsync(TestContext.Current.CancellationToken));
                call.Answer.SetResult(new PublishResult(Refusal is null ? _next : 0, Refusal));
                _next += (ulong)call.Count;
                count -= call.Count;
            }
        }

        private static Task<T> SoonAsync<T>(ValueTask<T> call) => call.AsTask().WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }
}
