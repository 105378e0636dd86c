using System.Text;
using Bayou.Records;

namespace Bayou.Import.Blocks;

/// <summary>
/// nats-server delivers a pending job again by the consumer that had it, whatever its filter is by now. Here only the consumer with the job's subject does.
/// If that one has passed over the job, it must get it as pending too, or none would deliver it.
/// </summary>
/// <param name="consumers">The consumers of a work queue. Their files are changed.</param>
public sealed class PassedJobs(IReadOnlyList<(IReadOnlyList<string> Filters, ConsumerFile File)> consumers)
{
    private readonly Dictionary<ulong, int> _holders = consumers.Count < 2 ? [] : consumers.Index()
        .SelectMany(static one => one.Item.File.Pending.Select(sequence => (sequence, one.Index))).DistinctBy(static job => job.sequence).ToDictionary();

    /// <summary>Whether there can be such a job.</summary>
    public bool MayExist => _holders.Count > 0;

    /// <summary>Takes a message of the stream, and hands it over if it is such a job.</summary>
    public void Note(ulong sequence, ReadOnlySpan<byte> subject)
    {
        if (!_holders.TryGetValue(sequence, out var place))
        {
            return;
        }

        var (text, holder) = (Encoding.UTF8.GetString(subject), consumers[place]);
        if (!Selects(holder.Filters) && consumers.FirstOrDefault(other => Selects(other.Filters)).File is { } heir && sequence <= heir.LastSent
            && heir.Pending.Add(sequence))
        {
            heir.WaitsBegun[sequence] = holder.File.WaitsBegun.GetValueOrDefault(sequence);
        }

        bool Selects(IReadOnlyList<string> filters) => filters is [] || filters.Any(filter => Wildcards.Covers(filter, text));
    }
}
