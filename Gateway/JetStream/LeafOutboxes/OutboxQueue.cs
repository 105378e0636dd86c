using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Chooses the messages of an outbox that are sent next. One that is set aside stays in the stream, and is offered again from time to time. The stream's log
/// notes how far messages were set aside and which one is being offered, so that the next forwarder knows which ones the hub may have. One caller at a time.
/// </summary>
internal sealed class OutboxQueue(Outbox outbox, TimeProvider time)
{
    /// <summary>A refused offer is followed by a further pause of a second for this many bytes, since the connection may be paid by the byte.</summary>
    private const double OfferedBytesPerSecond = 1000;

    private static readonly TimeSpan OfferPause = TimeSpan.FromSeconds(30);

    private OutboxMarks _marks;

    /// <summary>The waiting messages follow this sequence.</summary>
    private ulong _after;

    /// <summary>The message that was last offered again. They take turns.</summary>
    private ulong _lastOffered;
    private (long Since, TimeSpan Length) _pause;

    /// <summary>Whether the outbox may have messages that are set aside.</summary>
    public bool HasAside { get; private set; }

    /// <summary>Whether <see cref="ReadAsync"/> gives a message out of turn. Nothing else is sent until the hub has stored or refused it.</summary>
    public bool IsOffering => _marks.Offered > 0;

    /// <summary>Whether that message is not one that was set aside, but one that overtakes those that wait.</summary>
    public bool IsProbing => _marks.Offered > _marks.AsideTo;

    /// <inheritdoc cref="OutboxMarks.Listed"/>
    public string[] Listed => _marks.Listed;

    /// <inheritdoc cref="OutboxMarks.HasGivenUpList"/>
    public bool HasGivenUpList => _marks.HasGivenUpList;

    /// <inheritdoc cref="OutboxMarks.IsAnswered"/>
    public bool IsAnswered => _marks.IsAnswered;

    /// <inheritdoc cref="OutboxMarks.Domain"/>
    public string? Domain => _marks.Domain;

    /// <inheritdoc cref="OutboxMarks.Taken"/>
    public string[] Taken => _marks.Taken;

    /// <summary>Reads the marks, which another server may have changed.</summary>
    public async Task BeginAsync(CancellationToken end)
    {
        (_marks, var first) = await outbox.ReadMarksAsync(end);
        (_after, HasAside) = (_marks.AsideTo, first <= _marks.AsideTo);
    }

    /// <summary>Notes that streams of the hub's list have acknowledged. A new one replaces those that are no longer <paramref name="present"/>.</summary>
    public Task NoteListedAsync(IReadOnlyCollection<string> streams, IEnumerable<string> present, CancellationToken end)
    {
        var listed = streams.All(Listed.Contains) ? Listed : [.. Listed.Intersect(present, StringComparer.Ordinal).Union(streams, StringComparer.Ordinal)];
        return MarkAsync(_marks with { Listed = listed, HasGivenUpList = false }, end);
    }

    /// <summary>Notes that a stream that is known for the hub's has acknowledged, and the forwarded subjects that are new among <see cref="Taken"/>.</summary>
    public Task NoteTakenAsync(string domain, string[] subjects, CancellationToken end) =>
        MarkAsync(_marks with { Domain = domain, Taken = subjects is [] ? Taken : [.. Taken, .. subjects] }, end);

    public Task GiveUpListAsync(CancellationToken end) => MarkAsync(_marks with { HasGivenUpList = true }, end);

    public Task NoteAnsweredAsync(bool isAnswered, CancellationToken end) => MarkAsync(_marks with { IsAnswered = isAnswered }, end);

    /// <summary>Begins to offer the next message that is set aside, if that is due. Call it only when the fate of all that was sent is known.</summary>
    public async Task<bool> TryOfferAsync(CancellationToken end)
    {
        if (!HasAside || IsOffering || time.GetElapsedTime(_pause.Since) < _pause.Length)
        {
            return false;
        }

        var next = await FindAsideAsync(_lastOffered, end) ?? await FindAsideAsync(after: 0, end);
        HasAside = next is not null;
        await MarkAsync(_marks with { Offered = next?.Sequence ?? 0 }, end);
        return HasAside;
    }

    /// <summary>Begins to offer the first message behind a sequence that is worth it, if there is one. Returns how far it has looked.</summary>
    public async Task<ulong> ProbeAsync(ulong after, Predicate<StoredMessage> mayPass, CancellationToken end)
    {
        for (var last = await outbox.FindLastAsync(end); after < last;)
        {
            var (messages, readTo) = await outbox.ReadAsync(after, end);
            if (Array.Find(messages, mayPass) is { } probe)
            {
                await MarkAsync(_marks with { Offered = probe.Sequence }, end);
                return probe.Sequence;
            }

            after = readTo > after ? readTo : last;
        }

        return after;
    }

    /// <summary>Removes the probe if the hub has stored it. Otherwise it waits for its turn again.</summary>
    public async Task EndProbeAsync(bool isStored, CancellationToken end)
    {
        await outbox.RemoveAsync(isStored ? [_marks.Offered] : [], end);
        await MarkAsync(_marks with { Offered = 0 }, end);
    }

    /// <summary>Reads the next messages; empty after some seconds without one.</summary>
    public async Task<StoredMessage[]> ReadAsync(CancellationToken end)
    {
        if (IsOffering && await outbox.ReadAsync(_marks.Offered - 1, end) is ([var offered, ..], _) && offered.Sequence == _marks.Offered)
        {
            return [offered];
        }

        await MarkAsync(_marks with { Offered = 0 }, end);
        var (messages, last) = await outbox.ReadAsync(_after, end);
        _after = messages is [var first, ..] ? first.Sequence - 1 : last;
        return messages;
    }

    /// <summary>Finishes the first messages of the last read: removes those that the hub has stored, and leaves the others behind.</summary>
    public async Task FinishAsync(StoredMessage[] messages, IReadOnlyDictionary<ulong, string> aside, CancellationToken end)
    {
        // Up to the first message that is set aside, one purge does for all.
        var sequences = Array.ConvertAll(messages, static message => message.Sequence);
        var purgedCount = HasAside || IsOffering ? 0 : sequences.TakeWhile(sequence => !aside.ContainsKey(sequence)).Count();
        if (purgedCount > 0)
        {
            await outbox.PurgeAsync(sequences[purgedCount - 1], end);
        }

        await outbox.RemoveAsync(sequences.Skip(purgedCount).Where(sequence => !aside.ContainsKey(sequence)), end);
        if (aside.Count > 0 && (IsOffering || !HasAside))
        {
            var refused = messages.First(message => aside.ContainsKey(message.Sequence));
            _pause = (time.GetTimestamp(), OfferPause + TimeSpan.FromSeconds(refused.Payload.Length / OfferedBytesPerSecond));
        }

        HasAside |= aside.Count > 0;
        _lastOffered = IsOffering ? _marks.Offered : _lastOffered;
        await MarkAsync(_marks with { AsideTo = aside.Keys.Append(_marks.AsideTo).Max(), Offered = 0 }, end);
        _after = Math.Max(_after, sequences[^1]);
    }

    private async Task<StoredMessage?> FindAsideAsync(ulong after, CancellationToken end) =>
        after < _marks.AsideTo && await outbox.ReadAsync(after, end) is ([var first, ..], _) && first.Sequence <= _marks.AsideTo ? first : null;

    private async Task MarkAsync(OutboxMarks marks, CancellationToken end)
    {
        if (marks != _marks)
        {
            await outbox.WriteMarksAsync(marks.ToOffsets(_marks), end);
            _marks = marks;
        }
    }
}
