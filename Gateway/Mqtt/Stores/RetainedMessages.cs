using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>The moment at which a retained message has begun to wait for room.</summary>
/// <param name="End">The last sequence of the retained messages then.</param>
/// <param name="Time">Orders it among others that wait, since a full stream gives out no sequences.</param>
internal readonly record struct HeldSince(ulong End, DateTimeOffset Time);

/// <summary>The retained message of each topic, under the subjects that nats-server has for them. An empty one stands for none. Any thread.</summary>
internal sealed partial class RetainedMessages
{
    private const string Prefix = ServerStreams.MqttRetainedPrefix;
    private const int PageLength = 256;

    /// <summary>How long the empty message that has cleared a topic stays. It shows an older value that is held back that it is outdated.</summary>
    private const uint ClearedSeconds = 600;

    /// <summary>A server that stands still for longer than this can store an old retained message when it wakes.</summary>
    private const string FenceHeaders = "NATS/1.0\r\nNats-TTL: 86400\r\n\r\n";

    /// <summary>A message that waits is to be given to <see cref="RenewAsync"/> this often, so that it misses no empty one.</summary>
    public static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(ClearedSeconds / 5);

    private static readonly byte[] PrefixBytes = Encoding.ASCII.GetBytes(Prefix);

    private readonly MqttStream _stream;
    private readonly TimeProvider _time;
    private readonly SharedCall<ulong> _end;

    /// <summary>The end without a wait for other servers. A later value that is stored during such a wait would pass for an older one.</summary>
    private readonly SharedCall<ulong> _localEnd;

    private readonly SharedCall<bool> _settle;

    /// <summary>The senders of <see cref="AddDispatched"/> since they were last waited for. Weak, since that may never happen again.</summary>
    private readonly ConditionalWeakTable<StreamingConnection, RetainedMessages> _dispatching = [];

    /// <param name="stream">The stream.</param>
    /// <param name="time">The clock.</param>
    /// <param name="storedElsewhere">Waits for <see cref="WhenDispatchedAreStoredAsync"/> at the other servers.</param>
    public RetainedMessages(MqttStream stream, TimeProvider time, Func<Task>? storedElsewhere = null)
    {
        (_stream, _time, _settle) = (stream, time, new(SettleAsync));
        (_end, _localEnd) = (new(() => ReadSettledEndAsync(storedElsewhere)), new(() => ReadSettledEndAsync(storedElsewhere: null)));
    }

    /// <summary>Held from the dispatch of a message to its <see cref="AddDispatched"/>, or a subscription that begins in between would miss both.</summary>
    public Lock DispatchGate { get; } = new();

    public RetainedTurns Turns { get; } = new();

    /// <summary>The last sequence, which includes all that was acknowledged before the call, or dispatched in this cluster.</summary>
    public Task<ulong> ReadEndAsync() => _end.CallAsync();

    /// <summary>Completes when the stream has answered all messages that this server has dispatched, or the time is up.</summary>
    public Task WhenDispatchedAreStoredAsync() => _settle.CallAsync();

    /// <summary>Whether fences can be set. They must expire, which a stream of nats-server may not allow.</summary>
    public bool HasFences => _stream.Settings.AllowsTtl;

    /// <summary>The headers with which a connection's retained messages are stored only until <see cref="FenceAsync"/>; empty for epoch 0.</summary>
    public static string FenceOf(long epoch) =>
        epoch == 0 ? "" : $"Nats-Expected-Last-Subject-Sequence: 0\r\nNats-Expected-Last-Subject-Sequence-Subject: {FenceSubjectOf(epoch)}\r\n";

    /// <summary>Makes the stream refuse all further retained messages of a session's last connection, unless that has ended in good order.</summary>
    public async Task FenceAsync(SessionRecord? session)
    {
        if (session is not { Epoch: not 0 and var epoch } || !HasFences)
        {
            return;
        }

        try
        {
            await _stream.WriteAsync(Encoding.ASCII.GetBytes(FenceSubjectOf(epoch)), Encoding.ASCII.GetBytes(FenceHeaders), payload: []);
        }
        catch (MqttException exception) when (exception.LacksRoom)
        {
            // A full stream of retained messages must not lock a device out. It goes on without the fence.
        }
    }

    /// <summary>The headers with which a message is stored only in place of a certain one.</summary>
    public static string InPlaceOf(ulong sequence) => string.Create(CultureInfo.InvariantCulture, $"Nats-Expected-Last-Subject-Sequence: {sequence}\r\n");

    /// <summary>The subject under which a message that has waited was published.</summary>
    public static string SubjectOf(HeldRecord held) => Encoding.UTF8.GetString(held.Message.Subject[Prefix.Length..]);

    /// <summary>Notes the end of the stream for a message that begins to wait; null if the stream does not answer.</summary>
    public async Task<HeldSince?> MarkAsync(DateTimeOffset now)
    {
        try
        {
            return new HeldSince(await _localEnd.CallAsync(), now);
        }
        catch (Exception exception) when (exception.IsFailedCall() || exception is MqttException)
        {
            return null;
        }
    }

    /// <summary>A message that has waited, as it is to be stored now; null if its topic has got a later value meanwhile.</summary>
    public async Task<HeldRecord?> RenewAsync(HeldRecord held, HeldSince since)
    {
        var message = _stream.Open(held);
        try
        {
            if (await _stream.ReadAsync(new MessageQuery(Subject: message.Subject)) is { } current && current.Sequence > since.End
                && !(HeldHeader.Read(current.Headers) <= since.Time.UtcTicks))
            {
                return null;
            }
        }
        catch (Exception exception) when (exception.IsFailedCall() || exception is MqttException)
        {
            // The write shows whether the stream has failed, and the rules for refusals say what follows.
        }

        var headers = HeaderBlock.Rewrite(message.Headers, HeldHeader.Line(since.Time), HeldHeader.Start);
        return NewRecord.Of(held.Message.Subject, replyTo: [], messageId: [], headers, message.Payload).Hold();
    }

    /// <inheritdoc cref="MqttStream.HasRefused"/>
    public bool HasRefused(RefusedPublish refused) => _stream.HasRefused(refused);

    /// <summary>Whether a message was refused because its connection has been replaced.</summary>
    public bool IsFenced(RefusedPublish refused) => _stream.HasRefused(refused) && refused.Verdict.Reason == PublishRefusal.WrongLastSequence;

    /// <summary>Replaces the retained message of a subject. <see cref="MqttStream.Add"/> says when it leaves; null sends it for the server.</summary>
    public void Add(StreamingConnection? sender, ReadOnlySpan<byte> subject, in PublishedMessage message, string fence = "")
    {
        var headers = MqttHeaders.ToStored(message.Headers, replyTo: []);
        headers = fence.Length == 0 ? headers : HeaderBlock.Rewrite(headers, fence);
        var life = message.Payload.IsEmpty ? ClearedSeconds : MqttHeaders.ReadNumber(headers, MqttHeaders.Expiry);
        if (life is { } seconds && _stream.Settings.AllowsTtl)
        {
            headers = HeaderBlock.Rewrite(headers, string.Create(CultureInfo.InvariantCulture, $"Nats-TTL: {Math.Max(1, seconds)}\r\n"));
        }

        byte[] stored = [.. PrefixBytes, .. subject];
        _stream.Add(sender ?? _stream.Server, NewRecord.Of(stored, replyTo: [], messageId: [], headers, message.Payload));
    }

    /// <summary>As <see cref="Add"/>, for a message that subscribers get once it is stored, and then in the turn that this returns.</summary>
    public RetainedTurns.Turn AddInTurn(StreamingConnection sender, in PublishedMessage message, string fence)
    {
        lock (Turns.Gate)
        {
            Add(sender, message.Subject, message, fence);
            return Turns.Take(message.Subject);
        }
    }

    /// <summary>As <see cref="Add"/>, for a message that subscribers have got already. A new subscription can only get it from the stream.</summary>
    public void AddDispatched(StreamingConnection? sender, ReadOnlySpan<byte> subject, in PublishedMessage message, string fence)
    {
        // A sender only counts its answers, so those of other streams could pass for this one's. A device must hear of a refusal, and sends in rounds.
        sender = sender is { Refusals: null } ? sender.Captured : sender;
        Add(sender, subject, message, fence);
        _dispatching.AddOrUpdate(sender ?? _stream.Server, this);
    }

    /// <summary>The message of a subject; null if it has none.</summary>
    public ValueTask<StoredMessage?> FindAsync(string subject) => _stream.ReadAsync(new MessageQuery(Subject: Prefix + subject));

    /// <summary>Reads a page of the matching messages, also empty ones, with the sequence after which the next page begins; null after the last.</summary>
    public async Task<(StoredMessage[] Messages, ulong? Next)> ReadAsync(string[] patterns, ulong after)
    {
        var filters = Array.ConvertAll(patterns, static pattern => Prefix + pattern);
        var page = await _stream.ReadNextAsync(filters, after, PageLength);
        return (Array.ConvertAll(page.Messages, Open), page is { PendingCount: > 0, Messages: [.., var last] } ? last.Sequence : null);
    }

    /// <summary>Reads a message again; null if it has been replaced.</summary>
    public async Task<StoredMessage?> ReadAsync(ulong sequence) => await _stream.ReadAsync(new MessageQuery(sequence)) is { } message ? Open(message) : null;

    private static string FenceSubjectOf(long epoch) => string.Create(CultureInfo.InvariantCulture, $"fence.{epoch:x}");

    /// <summary>The message as it was published. nats-server has the QoS among the flags of the packet: in a header, or in JSON with the payload.</summary>
    private static StoredMessage Open(StoredMessage message)
    {
        var flags = int.TryParse(HeaderBlock.Find(message.Headers, "Nmqtt-RFlags"u8), NumberStyles.AllowHexSpecifier, null, out var read) ? read : 0;
        if (message.Headers.Length == 0 && message.Payload.AsSpan().StartsWith("{\"origin\":"u8) && TryReadJson(message.Payload) is { } former)
        {
            (message, flags) = (message with { Payload = former.Msg ?? [] }, former.Flags);
        }

        return message with
        {
            Subject = message.Subject[Prefix.Length..],
            RawSubject = message.RawSubject?[Prefix.Length..],
            Headers = ((flags >> 1) & 3) is (1 or 2) and var qos ? MqttHeaders.Plain(qos)
                : HeaderBlock.Rewrite(message.Headers, "", "Nats-TTL:", "Nats-Expected-"),
        };
    }

    private static JsonMessage? TryReadJson(byte[] payload)
    {
        try
        {
            return JsonSerializer.Deserialize(payload, MessageJson.Default.JsonMessage);
        }
        catch (JsonException)
        {
            // Not nats-server's JSON, but a payload of a NATS client that begins like it.
            return null;
        }
    }

    private async Task<ulong> ReadSettledEndAsync(Func<Task>? storedElsewhere)
    {
        await Task.WhenAll(WhenDispatchedAreStoredAsync(), storedElsewhere?.Invoke() ?? Task.CompletedTask);
        return (await _stream.InspectAsync(new StreamQuestion())).LastSequence;
    }

    private async Task<bool> SettleAsync()
    {
        List<StreamingConnection> senders;
        lock (DispatchGate)
        {
            senders = _dispatching.Select(static entry => entry.Key).ToList().FindAll(_dispatching.Remove);
        }

        // A sender may also wait for another stream, which must not hold up subscriptions for long.
        await Task.WhenAll(senders.ConvertAll(static sender => sender.WhenPublishesCompletedAsync())).WaitAsync(CallTimes.Of(_time).StepTimeout, _time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return true;
    }

    private sealed record JsonMessage(byte[]? Msg, int Flags);

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata)]
    [JsonSerializable(typeof(JsonMessage))]
    private sealed partial class MessageJson : JsonSerializerContext;
}
