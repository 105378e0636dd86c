using Bayou.Gateway.JetStream.Api;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>Services that all outboxes share.</summary>
internal sealed record OutboxServices(IGrainFactory Grains, StoredMessages Stored, TimeProvider Time);

/// <summary>The ordinary stream in which messages wait for a hub. It captures the forwarded subjects, and answers their publishers.</summary>
internal sealed class Outbox(JetStreamApi api, StreamSettings stream, OutboxServices services)
{
    public JetStreamApi Api => api;

    public string Name => stream.Name;

    /// <summary>Why the stream has kept its former settings; null if it has the present ones.</summary>
    public string? Refusal { get; private init; }

    /// <summary>Tells this stream from earlier ones of its name, and from those of other sites.</summary>
    public long Created => stream.Created;

    /// <summary>Whether the stream has not been deleted, as far as this server knows.</summary>
    public bool Exists => api.Streams.Account.FindInCatalog(stream.Name)?.Created == stream.Created;

    /// <summary>The server's <c>max_payload</c> when the outbox was opened.</summary>
    private int MaxPayloadBytes { get; init; }

    private IStreamGrain Grain => services.Grains.GetStream(stream.Channel);

    /// <summary>
    /// Creates the stream, or gives it the subjects and limits of the settings. Its other properties are the operator's. It loses no subject while
    /// <paramref name="otherServer"/> has another <c>forward</c>, since that server sends its subjects by no other way.
    /// </summary>
    /// <exception cref="IOException">The account cannot have such a stream.</exception>
    public static async Task<Outbox> OpenAsync(
        JetStreamApi api, string name, ForwardOptions options, int maxPayloadBytes, string? otherServer, OutboxServices services)
    {
        var known = await api.Streams.FindAsync(name) is { } found ? SettingsCodec.ConfigOf(found) : null;
        var begun = known ?? new StreamConfig
        {
            Name = name,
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
        var owner = name == options.Stream ? null : options.Stream;
        if (OutboxOwners.NoteIn(wanted) != owner)
        {
            var others = (wanted.Metadata?.AsEnumerable() ?? []).Where(static pair => pair.Key != OutboxOwners.OwnerKey);
            var metadata = owner is null ? others : others.Append(new(OutboxOwners.OwnerKey, owner));
            wanted = wanted with { Metadata = metadata.ToDictionary(StringComparer.Ordinal) };
        }

        var subjects = known is null || otherServer is null ? options.Subjects : Widen(known.Subjects, options.Subjects);
        var refusal = subjects.ToHashSet(StringComparer.Ordinal).SetEquals(options.Subjects) ? null : $"the forward of server {otherServer} has other subjects";
        if (wanted != known || !known.Subjects.SequenceEqual(subjects, StringComparer.Ordinal))
        {
            var request = $"STREAM.{(known is null ? "CREATE" : "UPDATE")}.{name}";
            var answer = await api.RequestAsync(request, ApiJson.Write(wanted with { Subjects = [.. subjects] }));
            refusal = !ApiJson.TryRead<RemoteStream>(answer, out var read) ? "its request got no answer"
                : read.Error is { } error ? $"{error.Description} ({error.ErrorCode})"
                : refusal;

            // Two outboxes that exchange subjects would each wait for the other to let go.
            if (known is not null && read?.Error?.ErrorCode == ApiErrors.StreamSubjectOverlap.ErrorCode
                && known.Subjects.Where(one => subjects.Any(other => Wildcards.Overlap(one, other))).ToList() is [_, ..] staying
                && staying.Count < known.Subjects.Count)
            {
                await api.RequestAsync(request, ApiJson.Write(known with { Subjects = [.. staying] }));
            }
        }

        return known is null && refusal is not null
            ? throw new IOException(refusal)
            : new Outbox(api, await api.Streams.FindAsync(name) ?? throw Gone(), services) { Refusal = refusal, MaxPayloadBytes = maxPayloadBytes };
    }

    /// <summary>
    /// Whether the stream is to be opened again: it has refused the settings, a reload has changed <c>max_payload</c>, or an edit has taken a subject from it.
    /// Other differences do not count, or servers of a cluster with different settings would undo each other's updates for ever.
    /// </summary>
    public bool NeedsSettings(ForwardOptions options, int maxPayloadBytes) => Refusal is not null || maxPayloadBytes != MaxPayloadBytes
        || (api.Streams.Account.FindInCatalog(stream.Name) is { } now && now.Version > stream.Version
            && !options.Subjects.All(wanted => now.Subjects.Any(taken => Wildcards.Covers(taken, wanted))));

    /// <summary>Reads the messages behind a sequence, and says how far it has looked. Empty after some seconds without one.</summary>
    /// <exception cref="IOException">The stream has been deleted.</exception>
    public async Task<(StoredMessage[] Messages, ulong Last)> ReadAsync(ulong after, CancellationToken end)
    {
        var excerpt = await CallAsync(() => Grain.CopyAsync(new ExcerptRequest(after, Since: 0, Filters: [], Copier: "")), end);
        return excerpt is null || excerpt.Origin?.Created != stream.Created
            ? throw Gone()
            : (Array.ConvertAll(excerpt.Messages, services.Stored.Open), excerpt.Last);
    }

    /// <summary>The sequence of the last message that the stream has stored.</summary>
    /// <exception cref="IOException">The stream has been deleted.</exception>
    public async Task<ulong> FindLastAsync(CancellationToken end) =>
        (await CallAsync(() => Grain.InspectAsync(new StreamQuestion()), end) ?? throw Gone()).LastSequence;

    /// <summary>Removes the messages up to a sequence.</summary>
    /// <exception cref="IOException">The stream has been deleted.</exception>
    public Task PurgeAsync(ulong last, CancellationToken end) => CallAsync(() => Grain.PurgeAsync(new StreamPurge(Before: last + 1)), end);

    /// <summary>Removes messages, with one sync for all unless a server is older.</summary>
    /// <exception cref="IOException">The stream has been deleted.</exception>
    public async Task RemoveAsync(IEnumerable<ulong> sequences, CancellationToken end)
    {
        foreach (var some in sequences.Chunk(api.Streams.Account.KnownLevel >= FormatLevels.JoinedRemovals ? int.MaxValue : 1))
        {
            await CallAsync(() => Grain.RemoveAsync(some[0], isErasure: false, others: some[1..]), end);
        }
    }

    /// <summary>Reads the marks, and the sequence of the first message; null if there is no message.</summary>
    /// <exception cref="IOException">The stream has been deleted.</exception>
    public async Task<(OutboxMarks Marks, ulong? First)> ReadMarksAsync(CancellationToken end)
    {
        var stats = await CallAsync(() => Grain.InspectAsync(new StreamQuestion(WantsMemory: true)), end) ?? throw Gone();
        return (OutboxMarks.Read(stats.Memory?.Sources ?? [], stats.LastSequence), stats.Messages > 0 ? stats.FirstSequence : null);
    }

    /// <exception cref="IOException">The stream has been deleted.</exception>
    public Task WriteMarksAsync(SourceOffset[] marks, CancellationToken end) => CallAsync(() => Grain.RestoreSourcesAsync(marks), end);

    /// <summary>The subjects of both lists. Those of a stream may not overlap, so a new one waits if it overlaps a former one without covering it.</summary>
    private static List<string> Widen(IReadOnlyList<string> former, IReadOnlyList<string> wanted)
    {
        var added = wanted.Except(former, StringComparer.Ordinal)
            .Where(one => former.All(other => Wildcards.Covers(one, other) || !Wildcards.Overlap(one, other))).ToList();
        return [.. former.Where(other => !added.Exists(one => Wildcards.Covers(one, other))), .. added];
    }

    private static IOException Gone() => new("it has been deleted");

    /// <summary>Calls the stream's leader while the stream exists. A new one of its name has other messages under the same sequences.</summary>
    private Task<T> CallAsync<T>(Func<Task<T>> call, CancellationToken end) =>
        LeaderCalls.RetryAsync(services.Time, () => Exists ? call() : throw Gone(), end).WaitAsync(end);
}
