using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Rate and lag of each stream and channel over the last samples. Only changes are kept, so a stream at rest costs next to nothing.</summary>
public sealed class StreamHistory(TimeProvider time)
{
    public const int MaxCount = 360;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Series> _series = new(StringComparer.Ordinal);
    private long _sample;
    private long _stored;

    /// <summary>Takes a sample, and returns the number of messages that were stored since the first one.</summary>
    public long Add(Census census)
    {
        lock (_gate)
        {
            var now = time.GetTimestamp();
            _sample++;
            foreach (var channel in census.Channels)
            {
                if (!_series.TryGetValue(channel.Channel, out var series))
                {
                    _series[channel.Channel] = series = new Series { Begun = _sample };
                }

                series.Seen = _sample;
                if (channel.Count is { } count)
                {
                    var stored = series.LastSequence < count.LastSequence ? count.LastSequence - series.LastSequence.Value : 0;
                    var rate = stored == 0 ? 0 : stored / time.GetElapsedTime(series.Timestamp, now).TotalSeconds;
                    series.Add(new Point(_sample, (float)rate, channel.Readers.Max(static reader => (ulong?)reader.Lag) ?? 0));
                    (series.LastSequence, series.Timestamp) = (count.LastSequence, now);
                    _stored += (long)stored;
                }
            }

            foreach (var (channel, _) in _series.Where(series => series.Value.Seen < _sample).ToList())
            {
                _series.Remove(channel);
            }

            return _stored;
        }
    }

    /// <summary>Messages per second between the last two samples.</summary>
    internal double RateOf(string channel)
    {
        lock (_gate)
        {
            return Round(_series.GetValueOrDefault(channel)?.Last.Rate ?? 0);
        }
    }

    /// <summary>The samples of a channel, oldest first. The lag is that of the consumer that is farthest behind.</summary>
    internal (double[] Rates, ulong[] Lags) Of(string channel)
    {
        lock (_gate)
        {
            var points = _series.GetValueOrDefault(channel)?.Expand(_sample).ToList() ?? [];
            return ([.. points.Select(static point => Round(point.Rate))], [.. points.Select(static point => (ulong)point.Lag)]);
        }
    }

    private static double Round(float rate) => Math.Round(rate, 1);

    private readonly record struct Point(long Sample, float Rate, float Lag);

    private sealed class Series
    {
        private Queue<Point>? _changes;

        /// <summary>The last change before the samples that are kept.</summary>
        private Point _before;

        public required long Begun { get; init; }

        public long Seen { get; set; }

        public ulong? LastSequence { get; set; }

        public long Timestamp { get; set; }

        public Point Last { get; private set; }

        public void Add(Point point)
        {
            if ((point.Rate, point.Lag) != (Last.Rate, Last.Lag))
            {
                (_changes ??= new()).Enqueue(Last = point);
            }

            while (_changes is not null && _changes.Peek().Sample <= point.Sample - MaxCount)
            {
                _before = _changes.Dequeue();
                _changes = _changes.Count > 0 ? _changes : null;
            }
        }

        public IEnumerable<Point> Expand(long last)
        {
            var (changes, current) = (new Queue<Point>(_changes ?? []), _before);
            for (var sample = Math.Max(Begun, last - MaxCount + 1); sample <= last; sample++)
            {
                while (changes.TryPeek(out var change) && change.Sample <= sample)
                {
                    current = changes.Dequeue();
                }

                yield return current;
            }
        }
    }
}
