using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>Services that the streams of all accounts share.</summary>
internal sealed record StreamServices(
    IGrainFactory Grains, ChannelClient Channels, PublishBacklog Backlog, RecordEncryption Encryption, TimeProvider Time, ILogger Logger);

/// <summary>An ordinary stream in which MQTT keeps something, in this cluster or at a hub. Any thread.</summary>
internal abstract class MqttStream(StreamSettings settings)
{
    /// <summary>The verdict on a message that can never be stored at a hub.</summary>
    protected static readonly PublishVerdict TooLarge =
        new(Place: 0, PublishRefusal.Other, Detail: "the message or its headers are too large for the hub") { NeverFits = true };

    public StreamSettings Settings => settings;

    /// <summary>False while it is known that a message would not get there.</summary>
    public virtual bool IsReachable => true;

    /// <summary>Limit on the headers and the payload of a message together.</summary>
    public virtual int MaxMessageBytes => int.MaxValue;

    /// <summary>The sender of what the server stores of its own accord.</summary>
    public StreamingConnection Server { get; } = new();

    /// <summary>Whether a refusal is one of this stream, and has the message for another try.</summary>
    public abstract bool HasRefused(RefusedPublish refused);

    /// <summary>The message of such a refusal, in plain text.</summary>
    public virtual StoredMessage Open(HeldRecord held)
    {
        var message = held.Message;
        return new(0, 0, Encoding.UTF8.GetString(message.Subject), message.Headers.ToArray(), message.Payload.ToArray(), message.IsEncrypted);
    }

    /// <summary>
    /// Sends a message on its way. The sender counts it, and notes a refusal. A client's message is added on its read loop, and leaves with
    /// <see cref="StreamingConnection.SendTouched"/> or, if <paramref name="leavesSoon"/>, without it.
    /// </summary>
    public abstract void Add(StreamingConnection sender, in NewRecord message, bool leavesSoon = false);

    /// <summary>Stores a message, and returns its sequence; null if its headers expect a sequence that is not the last.</summary>
    /// <exception cref="MqttException">The message is not stored, or may not be.</exception>
    public async Task<ulong?> WriteAsync(byte[] subject, byte[] headers, byte[] payload, byte[]? id = null) =>
        await StoreAsync(subject, headers, payload, id) switch
        {
            (var sequence, null) => sequence,
            (_, { Reason: PublishRefusal.Duplicate } first) => first.Sequence,
            (_, { Reason: PublishRefusal.WrongLastSequence }) => null,
            (_, { } verdict) => throw new MqttException(ReasonCode.ServerBusy, $"{Settings.Name} has refused: {PubAck.ErrorOf(verdict).Description}")
            {
                LacksRoom = RefusedPublish.LacksRoom(verdict) || verdict == TooLarge,
            },
        };

    /// <summary>Reads one message; null if none matches.</summary>
    public abstract ValueTask<StoredMessage?> ReadAsync(MessageQuery query);

    /// <summary>Reads up to <paramref name="count"/> messages that match the filters, or all without one, after a sequence.</summary>
    public abstract Task<ScanPage> ScanAsync(string[] filters, ulong after, long count);

    /// <summary>As <see cref="ScanAsync"/>, for filters that may match few messages.</summary>
    public virtual Task<ScanPage> ReadNextAsync(string[] filters, ulong after, int count) => ScanAsync(filters, after, count);

    /// <summary>Reads the messages after a sequence. If there are none, it waits some seconds for one.</summary>
    public abstract Task<StreamExcerpt> FollowAsync(ulong after);

    public abstract Task<StreamStats> InspectAsync(StreamQuestion question);

    public abstract Task PurgeAsync(StreamPurge purge);

    protected abstract Task<(ulong Sequence, PublishVerdict? Verdict)> StoreAsync(byte[] subject, byte[] headers, byte[] payload, byte[]? id);

    protected MqttException Gone() => new(ReasonCode.ServerUnavailable, $"the stream {Settings.Name} has been deleted");
}
