using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Replicas;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.Storage.Subjects;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>The consumers of one stream on a silo of its own. Its clients are <see cref="Inboxes"/>, and their time passes when a test says so.</summary>
internal sealed class ConsumerFixture : IAsyncDisposable, IPublishPort
{
    private readonly MemoryDisk _disk = new();
    private readonly AppliedEntries _log = new();
    private readonly SiloStore _store;
    private readonly ReplicaHost _host;
    private ChannelReplica? _channel;
    private ChannelConsumers? _consumers;

    private ConsumerFixture(ReplicationOptions options, Func<ISiloStore, ISiloStore>? wrap, StreamingOptions streaming)
    {
        _store = SiloStore.Open(_disk, new StorageOptions(), static exception => Assert.Fail($"{exception}"));
        _host = new ReplicaHost(
            wrap?.Invoke(_store) ?? _store, streaming, options, ClusterSettings.Alone,
            ReplicaEnvironment.Of(network: null, TimeProvider.System) with { Observer = _log },
            NullLogger<ReplicaHost>.Instance, static exception => Assert.Fail($"{exception}"));
    }

    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public FakeTimeProvider Time { get; } = new(DateTimeOffset.UtcNow);

    public Inboxes Inboxes { get; } = new();

    /// <summary>Whether consumers fail to raise the format level, as beside a released server.</summary>
    public bool HasOlderServer { get; set; }

    /// <summary>Whether letters are stored, and their consumer does not hear of it.</summary>
    public bool LosesAnswers { get; set; }

    /// <summary>Whether other streams are out of reach for a search.</summary>
    public bool FailsScans { get; set; }

    public ChannelReplica Channel => _channel!;

    public ChannelConsumers Consumers => _consumers!;

    public ReplicaHost Host => _host;

    public SubscriptionLink Links => _host.Subscriptions;

    /// <summary>Waits for the end of the turn that has delivered a message. It sets the timer last, and would miss a step of the clock before that.</summary>
    public static Task EndTurnAsync(ConsumerDelivery consumer) => consumer.InspectAsync();

    /// <summary>Creates a stream of everything below <c>s.</c>.</summary>
    public static async Task<ConsumerFixture> StartAsync(
        StreamRetention retention = StreamRetention.Limits, ReplicationOptions? options = null, long maxMessages = 0, long maxBytes = 0,
        Func<ISiloStore, ISiloStore>? wrap = null, StreamingOptions? streaming = null)
    {
        var fixture = new ConsumerFixture(options ?? new ReplicationOptions(), wrap, streaming ?? new StreamingOptions());
        fixture._host.Start();
        await fixture._host.ReadyAsync(Cancellation);
        Assert.Null(await fixture._host.RequireLevelAsync(FormatLevels.Streams));
        var stream = new StreamSettings { Name = "S", Channel = "*S", Subjects = ["s.>"], Retention = retention, Replicas = 1, MaxMessages = maxMessages };
        Assert.Null((await fixture._host.CreateStreamAsync(stream with { MaxBytes = maxBytes })).Error);
        fixture._channel = (await fixture._host.OpenChannelAsync(new ChannelName("*S"), maxChannels: 0)).Channel!;
        await fixture._channel.QueryStreamAsync(static _ => true);
        await fixture.LeadAsync();
        return fixture;
    }

    /// <summary>Has another leader go on, which knows what the log does.</summary>
    public async Task LeadAsync()
    {
        // The channel still leads, so a turn of a former delivery could send a message. This waits for the last of them.
        _consumers?.End();
        await (_consumers?.CloseAsync() ?? Task.CompletedTask);
        _consumers = new ChannelConsumers(
            Channel, Inboxes, new ConsumerDeadLetters(Channel, this, _host.Registry.Streams.Find), _host.Services with { Time = Time },
            level => HasOlderServer ? Task.CompletedTask : _host.RequireLevelAsync(level), NullLogger.Instance);
    }

    public async Task<ConsumerDelivery> CreateAsync(ConsumerSettings settings)
    {
        Assert.Equal(ConsumerOutcome.Done, (await Consumers.PutAsync(settings, ConsumerIntent.Create)).Outcome);
        return (await Consumers.FindAsync(settings.Name))!;
    }

    /// <summary>Updates the stream, and waits until its channel has the new settings.</summary>
    public async Task ChangeAsync(Func<StreamSettings, StreamSettings> change)
    {
        var before = Channel.Stream!;
        Assert.Null((await _host.UpdateStreamAsync(change(before))).Error);
        await UntilAsync(() => Channel.QueryStreamAsync(stream => stream.Settings != before));
    }

    /// <summary>Creates the stream <c>DEAD</c>, which takes dead letters and refuses them at its limits.</summary>
    public async Task<ChannelReplica> CreateDeadAsync(Func<StreamSettings, StreamSettings>? change = null)
    {
        var dead = new StreamSettings
        {
            Name = "DEAD",
            Channel = "*DEAD",
            Subjects = ["dead"],
            Replicas = 1,
            DuplicateWindow = TimeSpan.FromMinutes(2),
            DiscardsNew = true,
        };
        dead = change?.Invoke(dead) ?? dead;
        Assert.Null((await _host.CreateStreamAsync(dead)).Error);
        return (await _host.OpenChannelAsync(new ChannelName(dead.Channel), maxChannels: 0)).Channel!;
    }

    /// <summary>Lets the consumers' time pass, which their retries wait for, until something is so.</summary>
    public async Task UntilAsync(Func<Task<bool>> isReached, int stepMilliseconds = 10)
    {
        for (var tries = 0; !await isReached(); tries++)
        {
            Assert.True(tries < 2000);
            Time.Advance(TimeSpan.FromMilliseconds(stepMilliseconds));
            await Task.Delay(5, Cancellation);
        }
    }

    /// <summary>Stores a message under each subject, all in one batch.</summary>
    public async Task PublishAsync(params string[] subjects)
    {
        var batch = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var subject in subjects)
        {
            batch.Add(NewRecord.Of(Encoding.UTF8.GetBytes(subject), [], [], [], "message"u8));
        }

        Assert.Null((await Channel.AppendAsync(new BatchBytes(batch.Build(0, 0)))).Error);

        // The publisher is answered a moment before the others can see the messages: in the same turn of the worker.
        await Channel.Replica.QueryAsync(static () => true);
    }

    async Task<PublishResult> IPublishPort.PublishAsync(ChannelName channel, BatchBytes batch)
    {
        var target = (await _host.OpenChannelAsync(channel, maxChannels: 0)).Channel!;
        var result = await target.AppendAsync(batch);
        return LosesAnswers ? PublishResult.Lost : result;
    }

    async Task IPublishPort.DeleteAsync(ChannelName channel, ulong sequence, long timestamp)
    {
        var target = (await _host.OpenChannelAsync(channel, maxChannels: 0)).Channel!;
        if (MessageLookup.Read(target, sequence) is { } message && message.Timestamp == timestamp)
        {
            await target.RemoveAsync(stream => stream.Remove(message.EncodeSubject(), sequence) ? 1UL : 0);
        }
    }

    async Task<ScanPage?> IPublishPort.ScanAsync(ChannelName channel, MessageScan scan) => FailsScans
        ? throw new TimeoutException()
        : await MessageScans.ReadAsync((await _host.OpenChannelAsync(channel, maxChannels: 0)).Channel!, scan);

    /// <summary>Takes a message out: as "deleted" one, "purged" with its subject, or "trimmed" with all before it, as limits do it.</summary>
    public async Task RemoveAsync(ulong sequence, string how)
    {
        var subject = Encoding.UTF8.GetBytes($"s.{sequence}");
        switch (how)
        {
            case "deleted":
                Assert.Equal(1UL, await Channel.RemoveAsync(stream => stream.Remove(subject, sequence) ? 1UL : 0));
                break;
            case "purged":
                Assert.Equal(1UL, await Channel.RemoveAsync(stream => stream.Purge(new SubjectFilter(subject), before: 0, keep: 0)));
                break;
            default:
                Assert.True(await Channel.PurgeAsync(sequence + 1));
                break;
        }

        await Channel.Replica.QueryAsync(static () => true);
    }

    /// <summary>Waits until the log holds a consumer. No notification announces that, so this checks again whenever the log advances.</summary>
    public async Task LogHasConsumerAsync()
    {
        for (var next = _log.Next; !await Channel.QueryAsync(static machine => machine.Consumers.Count > 0); next = _log.Next)
        {
            await next.WaitAsync(TimeSpan.FromSeconds(10), Cancellation);
        }
    }

    public async Task SleepsAsync()
    {
        for (var next = _log.Next; await Channel.Replica.Worker.RunAsync(() => Channel.Replica.Asleep is null); next = _log.Next)
        {
            await next.WaitAsync(TimeSpan.FromMinutes(1), Cancellation);
        }
    }

    /// <summary>Waits until the stream holds these messages and no others.</summary>
    public async Task AssertMessagesAsync(params ulong[] sequences)
    {
        var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listening = Channel.Listen(Look);
        Look();
        await changed.Task.WaitAsync(TimeSpan.FromSeconds(10), Cancellation);

        void Look()
        {
            if (Enumerable.Range(1, (int)Channel.LastSequence).Select(static sequence => (ulong)sequence).Where(sequence => !Channel.IsDeleted(sequence))
                .SequenceEqual(sequences))
            {
                changed.TrySetResult();
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _consumers?.End();
        await _host.DisposeAsync();
        _store.Dispose();
        _disk.Dispose();
    }

    private sealed class AppliedEntries : IReplicationObserver
    {
        private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Ends with the next entry that a log has, or when a group goes to sleep.</summary>
        public Task Next => Volatile.Read(ref _next).Task;

        public void OnApplied(GroupId group, in Entry entry) => Tell();

        public void OnHibernated(GroupId group) => Tell();

        private void Tell() => Interlocked.Exchange(ref _next, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }
}
