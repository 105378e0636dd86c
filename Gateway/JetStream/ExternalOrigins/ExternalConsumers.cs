using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>
/// Sets up the consumer through which a stream reads an external origin. If acks remove messages there, it must be durable and wait for acks. nats-server 2.14
/// and Bayou create it themselves when asked for <c>sourcing</c>; for older servers this class does. One caller at a time.
/// </summary>
internal sealed class ExternalConsumers(RemoteApi api, StreamSettings stream, StreamSource origin, string? domain, ulong site)
{
    private const int NeedsExplicitAcks = 10098;

    private static readonly int[] UnknownSourcing = [10025, 10185];

    private readonly string _name = new CopyConsumerNames(stream, domain, site).Of(origin).Name;
    private bool _isOlder;
    private bool _hasReplacedOlder;

    /// <summary>Null until the origin has shown it.</summary>
    private RetentionPolicy? _retention;

    /// <summary>The window of the next consumer that is made for <c>sourcing</c>.</summary>
    public AckWindow Window { get; } = new();

    /// <summary>Whether the origin's owner has made the consumer.</summary>
    public bool IsPrepared => origin.Consumer.Length > 0;

    private string AckingName => CopyConsumerNames.Acking(_name);

    private string KeepingName => CopyConsumerNames.Keeping(_name);

    /// <summary>Begins a session that brings every message behind a position; see <see cref="IExternalReader.ReadAsync"/>.</summary>
    /// <param name="after">The position.</param>
    /// <param name="since">The time to begin at.</param>
    /// <param name="newest">The newest time that was copied.</param>
    /// <param name="isAllStored">Whether the copy has each matching message that the origin still holds up to the position.</param>
    /// <param name="end">Ends the wait for the origin.</param>
    /// <returns>The session, and the position at which it begins.</returns>
    /// <exception cref="IOException">The origin does not answer, or refuses.</exception>
    public async Task<(PushSession Session, ulong After)> OpenAsync(ulong after, long since, long newest, bool isAllStored, CancellationToken end)
    {
        if (origin.External is not { Api.Length: > 0 } external)
        {
            throw new IOException("\"external\" names no \"api\"");
        }

        if (IsPrepared)
        {
            return (await PushSession.BeginAsync(api, origin.Name, await ResetPreparedAsync(end), external.Deliver, after, newest), after);
        }

        // Asking by time reveals an origin that was replaced: it has newer messages under sequences that are already copied.
        var from = since > 0 ? since : newest > 0 ? newest + TimeSpan.NanosecondsPerTick : 0;

        // An earlier consumer may have missed its last acks. A new one begins at the start of a work queue, so that it acknowledges those jobs.
        var beginsAtStart = isAllStored && _retention == RetentionPolicy.WorkQueue && since == 0 && newest > 0;
        var (consumer, config) = beginsAtStart ? await CreateAsync(after: 0, from: 0, end) : await CreateAsync(after, from, end);
        if (since == 0 && from > 0 && config.AckPolicy == AckPolicy.None && consumer.Delivered.Stream > after)
        {
            // Its clock may have gone back, so the time is no proof that the messages in between were copied.
            await DeleteAsync(consumer.Name);
            (consumer, config) = await CreateAsync(after, from: 0, end);
        }

        after = since > 0 ? consumer.Delivered.Stream : after;
        return (await PushSession.BeginAsync(api, origin.Name, consumer, config.DeliverSubject!, after, newest), after);
    }

    /// <summary>Describes the origin; null where the request is not imported or not permitted, since nats-server needs only those about consumers.</summary>
    /// <param name="isExpected">Whether the origin has answered before, so that a silence is the connection's.</param>
    /// <param name="end">Ends the wait.</param>
    /// <exception cref="IOException">The origin refuses, or an expected answer does not come.</exception>
    public async Task<RemoteStream?> TryInspectAsync(bool isExpected, CancellationToken end)
    {
        try
        {
            var found = origin.External is { Api.Length: > 0 } ? await api.AskAsync<RemoteStream>($"STREAM.INFO.{origin.Name}", "", end) : null;
            _retention = found is null ? _retention : RemoteApi.Read<StreamConfig>(RemoteApi.Require(found).Config).Retention;
            return found;
        }
        catch (UnansweredException exception) when (!isExpected || exception.InnerException is not TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Deletes the durable consumers, except one that the origin's owner has prepared.</summary>
    public Task LeaveAsync() =>
        IsPrepared ? Task.CompletedTask : Task.WhenAll(DeleteAsync(_name), DeleteAsync(AckingName), DeleteAsync(KeepingName));

    private async Task<RemoteConsumer> ResetPreparedAsync(CancellationToken end)
    {
        // A reset would make the clients of an ordinary consumer get their messages again.
        var found = RemoteApi.Require(await api.AskAsync<RemoteConsumer>($"CONSUMER.INFO.{origin.Name}.{origin.Consumer}", "", end));
        return RemoteApi.Read<ConsumerConfig>(found.Config).AckPolicy == AckPolicy.FlowControl
            ? RemoteApi.Require(await api.AskAsync<RemoteConsumer>($"CONSUMER.RESET.{origin.Name}.{origin.Consumer}", "", end))
            : throw new IOException($"consumer {origin.Consumer} needs the ack policy flow_control");
    }

    private async Task<(RemoteConsumer Consumer, ConsumerConfig Config)> CreateAsync(ulong after, long from, CancellationToken end)
    {
        var prefix = origin.External!.Deliver is { Length: > 0 } given ? given : "$JS";
        var wanted = PushSession.Reading(_name, $"{prefix}.{(stream.Mirror is null ? 'S' : 'M')}.{RemoteApi.NewName()}") with
        {
            DeliverPolicy = from > 0 ? DeliverPolicy.ByStartTime : after > 0 ? DeliverPolicy.ByStartSequence : DeliverPolicy.All,
            StartTime = from > 0 ? new ExactTime(UnixTime.FromNanoseconds(from)) : null,
            StartSequence = from == 0 && after > 0 ? after + 1 : 0,
            FilterSubject = origin.Filters is [var only] ? only : null,
            FilterSubjects = origin.Filters.Length > 1 ? origin.Filters : null,
        };
        var sourcing = _isOlder ? null : await TrySourcingAsync(wanted, end);
        var consumer = RemoteApi.Require(sourcing ?? await CreateOnOlderAsync(wanted, end));
        _isOlder = sourcing is null;
        var config = RemoteApi.Read<ConsumerConfig>(consumer.Config);
        if (config.Filters.Count < wanted.Filters.Count)
        {
            await DeleteAsync(consumer.Name);
            throw new IOException("the origin's server is too old for several filters");
        }

        return (consumer, config with { DeliverSubject = wanted.DeliverSubject });
    }

    /// <summary>Null if the other server does not know <c>sourcing</c>. Some ignore the field, and their consumer must not get a subscriber.</summary>
    private async Task<RemoteConsumer?> TrySourcingAsync(ConsumerConfig wanted, CancellationToken end)
    {
        var (kind, key) = (stream.Mirror is null ? "_nats.src" : "_nats.mirror", ChannelKey.Parse(stream.Name));
        var owner = new Dictionary<string, string>(StringComparer.Ordinal) { [$"{kind}.stream"] = key.Name, [$"{kind}.acc"] = key.Account };
        if (domain is not null)
        {
            owner[$"{kind}.domain"] = domain;
        }

        var sourcing = wanted with { Direct = true, Sourcing = true, Metadata = owner, MaxAckPending = Window.Size };
        var consumer = await api.PutConsumerAsync(origin.Name, sourcing, end);
        if (consumer.Error is not null)
        {
            // The origin may have become one without acks, which refuses a window.
            Window.Reset();
        }

        var config = consumer.Error is null ? RemoteApi.Read<ConsumerConfig>(consumer.Config) : null;
        var isOlder = config is null ? UnknownSourcing.Contains(consumer.Error!.ErrorCode) : !config.Sourcing;
        if (config is { Sourcing: false })
        {
            await api.AskAsync<RemoteConsumer>($"CONSUMER.DELETE.{origin.Name}.{consumer.Name}", "", end);
        }
        else if (config is { AckPolicy: AckPolicy.FlowControl } && !_hasReplacedOlder)
        {
            // The other server may have been upgraded. The consumer that was made for its old version would keep messages there for ever.
            _hasReplacedOlder = true;
            await DeleteAsync(AckingName);
        }

        if (isOlder && _retention is null)
        {
            // The origin may have connected only after the first question. An older one would lose messages of interest to a consumer without acks.
            await TryInspectAsync(isExpected: false, end);
        }

        return isOlder ? null : consumer;
    }

    private async Task<RemoteConsumer> CreateOnOlderAsync(ConsumerConfig wanted, CancellationToken end)
    {
        if (_retention is null or RetentionPolicy.Limits)
        {
            // Unlike a direct one, this consumer is refused by a work queue, from which it would take messages as it sends them.
            var reading = await api.PutConsumerAsync(origin.Name, wanted with { Name = $"{_name}_{RemoteApi.NewName()}", MemoryStorage = true }, end);
            if (reading.Error?.ErrorCode != NeedsExplicitAcks && !await HasAckingAsync(reading, end))
            {
                return reading;
            }

            _retention = RetentionPolicy.WorkQueue;
        }

        return origin is { StartSequence: 0, StartTime: 0 }
            ? await CreateAckingAsync(wanted, end)
            : throw new IOException("a start in a stream that removes acknowledged messages needs nats-server 2.14");
    }

    /// <summary>Whether a refusal may be due to the consumer of an earlier run, beside which a work queue takes no other.</summary>
    private async Task<bool> HasAckingAsync(RemoteConsumer answer, CancellationToken end) => answer.Error?.ErrorCode is 10099 or 10100
        && (await api.AskAsync<RemoteConsumer>($"CONSUMER.INFO.{origin.Name}.{AckingName}", "", end)).Error is null;

    /// <summary>
    /// Creates the consumer again, since only a new one is sure to send unacknowledged messages in order. On an interest stream, a second consumer keeps them
    /// meanwhile.
    /// </summary>
    private async Task<RemoteConsumer> CreateAckingAsync(ConsumerConfig wanted, CancellationToken end)
    {
        var lasting = new ConsumerConfig { AckPolicy = AckPolicy.Explicit, FilterSubject = wanted.FilterSubject, FilterSubjects = wanted.FilterSubjects };
        if (_retention == RetentionPolicy.Interest)
        {
            RemoteApi.Require(await api.PutConsumerAsync(origin.Name, lasting with { DurableName = KeepingName }, end));
        }

        if (await api.AskAsync<RemoteConsumer>($"CONSUMER.DELETE.{origin.Name}.{AckingName}", "", end) is { Error: { } error } deletion
            && error.ErrorCode != ApiErrors.ConsumerNotFound.ErrorCode)
        {
            return deletion;
        }

        var config = lasting with
        {
            DurableName = AckingName,
            DeliverSubject = wanted.DeliverSubject,
            IdleHeartbeat = PushSession.Heartbeat,
            FlowControl = true,
        };
        var consumer = RemoteApi.Require(await api.PutConsumerAsync(origin.Name, config, end));
        if (_retention == RetentionPolicy.Interest)
        {
            RemoteApi.Require(await api.AskAsync<RemoteConsumer>($"CONSUMER.DELETE.{origin.Name}.{KeepingName}", "", end));
        }

        return consumer;
    }

    private Task DeleteAsync(string consumer) => api.TellAsync($"CONSUMER.DELETE.{origin.Name}.{consumer}");
}
