using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>Services that all outboxes share.</summary>
internal sealed record OutboxServices(IGrainFactory Grains, StoredMessages Stored, TimeProvider Time);

/// <summary>The ordinary stream in which messages wait for a hub. It captures the forwarded subjects, and answers their publishers.</summary>
internal sealed class Outbox(JetStreamApi api, StreamSettings stream, OutboxServices services)
{
    private ulong _after;

    public JetStreamApi Api => api;

    public string Name => stream.Name;

    /// <summary>Tells this stream from earlier ones of its name, and from those of other sites.</summary>
    public long Created => stream.Created;

    /// <summary>Whether the stream has not been deleted, as far as this server knows.</summary>
    public bool Exists => api.Streams.Account.FindInCatalog(stream.Name)?.Created == stream.Created;

    private IStreamGrain Grain => services.Grains.GetStream(stream.Channel);

    /// <summary>Creates the stream, or gives it the subjects and limits of the settings. Its other properties are the operator's.</summary>
    /// <exception cref="IOException">The account cannot have such a stream.</exception>
    public static async Task<Outbox> OpenAsync(JetStreamApi api, ForwardOptions options, int maxPayloadBytes, OutboxServices services)
    {
        var known = await api.Streams.FindAsync(options.Stream) is { } found ? SettingsCodec.ConfigOf(found) : null;
        var begun = known ?? new StreamConfig
        {
            Name = options.Stream,
            Description = "Messages that wait for the hub",
            Discard = DiscardPolicy.New,
            Replicas = OwnStreams.ReplicasFor(options.Replicas, api.Streams.Account.ServerCount),
        };
        var wanted = begun with
        {
            MaxBytes = options.MaxBytes,
            MaxMessageBytes = Math.Max(maxPayloadBytes - ForwardOptions.AddedBytes, 1),
            Replicas = options.Replicas > 0 ? options.Replicas : begun.Replicas,
        };
        if (wanted != known || !known.Subjects.SequenceEqual(options.Subjects, StringComparer.Ordinal))
        {
            var request = $"STREAM.{(known is null ? "CREATE" : "UPDATE")}.{options.Stream}";
            var answer = await api.RequestAsync(request, ApiJson.Write(wanted with { Subjects = [.. options.Subjects] }));
            RemoteApi.Require(ApiJson.TryRead<RemoteStream>(answer, out var read) ? read : throw new IOException("its creation got no answer"));
        }

        return new Outbox(api, await api.Streams.FindAsync(options.Stream) ?? throw Gone(), services);
    }

    /// <summary>Reads the oldest messages; empty after some seconds without one.</summary>
    /// <exception cref="IOException">The stream has been deleted.</exception>
    public async Task<StoredMessage[]> ReadAsync(CancellationToken end)
    {
        var request = new ExcerptRequest(_after, Since: 0, Filters: [], Copier: "");
        var excerpt = await LeaderCalls.RetryAsync(services.Time, () => Grain.CopyAsync(request), end).WaitAsync(end);
        if (excerpt is null || excerpt.Origin?.Created != stream.Created)
        {
            throw Gone();
        }

        _after = excerpt.Messages is [var first, ..] ? first.Sequence - 1 : excerpt.Last;
        return Array.ConvertAll(excerpt.Messages, services.Stored.Open);
    }

    /// <summary>Removes the messages up to a sequence.</summary>
    /// <exception cref="IOException">The stream has been deleted. A new one of its name has other messages under these sequences.</exception>
    public async Task RemoveAsync(ulong last, CancellationToken end)
    {
        await LeaderCalls.RetryAsync(services.Time, () => Exists ? Grain.PurgeAsync(new StreamPurge(Before: last + 1)) : throw Gone(), end).WaitAsync(end);
        _after = last;
    }

    private static IOException Gone() => new("it has been deleted");
}
