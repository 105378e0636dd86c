using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Streams;

/// <summary>
/// As the leader of a stream: how far it is with each source, by the key of the <see cref="StreamSource"/>. The newest message from a source shows that in
/// its header; the log has it once that message is gone, or where no message shows it. On the channel's worker.
/// </summary>
internal sealed class SourcePositions
{
    private readonly Dictionary<string, (ulong Origin, ulong Own)> _newest = new(StringComparer.Ordinal);
    private readonly List<SourcePosition> _news = [];

    /// <summary>The sequence in each source, and that of its message in this stream. The latter is 0 if only the log records the position.</summary>
    public IReadOnlyDictionary<string, (ulong Origin, ulong Own)> Newest => _newest;

    /// <summary>Whether something waits to be written into the log.</summary>
    public bool HaveNews => _news.Count > 0;

    public bool IsEmpty => _newest.Count == 0 && !HaveNews;

    /// <summary>The position in a source. Streams that nats-server 2.9 wrote know a source by its name alone.</summary>
    public (ulong Origin, ulong Own) Find(StreamSource origin) =>
        _newest.TryGetValue(origin.Key, out var position) ? position : _newest.GetValueOrDefault(origin.FullName);

    /// <summary>Notes the position that a stored message shows.</summary>
    public void Note(string key, ulong origin, ulong own) => _newest[key] = (origin, own);

    /// <summary>Has a copy's marks written into the log in place of the <paramref name="logged"/> ones, and a position that no message shows.</summary>
    public void Mark(string key, CopyMarks marks, ulong? position, CopyMarks logged = default)
    {
        _news.AddRange(marks.ToRecords(key, logged));
        if (position is { } sequence)
        {
            _newest[key] = (sequence, 0);
            _news.Add(new SourcePosition { Source = key, Sequence = sequence });
        }
    }

    /// <summary>Has positions and marks written into the log as they are, such as those of a backup.</summary>
    public void Restore(SourceOffset[] places)
    {
        var positions = places.DistinctBy(static place => place.Source).ToDictionary(static place => place.Source, static place => place.Sequence);
        _news.AddRange(positions.Select(static place => new SourcePosition { Source = place.Key, Sequence = place.Value }));
        Load(positions);
    }

    /// <summary>Whether a message between two sequences is the only record of a position.</summary>
    public bool AreShownBy(ulong first, ulong last) => _newest.Values.Any(source => first <= source.Own && source.Own <= last);

    /// <summary>Takes the news for the log: the marks, and the positions whose messages lie before <paramref name="first"/>.</summary>
    public List<SourcePosition> TakeNews(ulong first)
    {
        List<SourcePosition> news = [.. _news];
        _news.Clear();
        foreach (var (source, (sequence, _)) in _newest.Where(source => source.Value.Own > 0 && source.Value.Own < first).ToList())
        {
            news.Add(new SourcePosition { Source = source, Sequence = sequence });
            _newest[source] = (sequence, 0);
        }

        return news;
    }

    /// <summary>Takes over the positions in the log, unless a message from the present incarnation of a source shows a later one.</summary>
    public void Load(IReadOnlyDictionary<string, ulong> logged)
    {
        foreach (var (source, sequence) in logged.Where(static position => !CopyMarks.IsMark(position.Key)))
        {
            if (!_newest.TryGetValue(source, out var shown) || shown.Origin < sequence || shown.Own < CopyMarks.Read(logged, source).From)
            {
                _newest[source] = (sequence, 0);
            }
        }
    }
}
