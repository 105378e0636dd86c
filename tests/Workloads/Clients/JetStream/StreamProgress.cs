namespace Bayou.Workloads.Clients.JetStream;

/// <summary>The last sequence that a stream had at some times, which tells where a backup must have a message that moves into it.</summary>
internal sealed class StreamProgress(Workload workload, string stream)
{
    private readonly List<(TimeSpan AskedAt, TimeSpan AnsweredAt, long Last)> _looks = [];

    /// <summary>Looks now and then until the storm ends.</summary>
    public async Task WatchAsync(JetStreamClient client, double meanSeconds)
    {
        while (await workload.PauseAsync(meanSeconds))
        {
            var askedAt = workload.World.Now;
            if ((long?)(await client.CallAsync($"STREAM.INFO.{stream}"))["state"]?["last_seq"] is { } last)
            {
                _looks.Add((askedAt, workload.World.Now, last));
            }
        }
    }

    public bool HadReached(long sequence, TimeSpan time) => _looks.Exists(look => look.AnsweredAt <= time && look.Last >= sequence);

    public bool ReachedOnlyAfter(long sequence, TimeSpan time) => _looks.Exists(look => look.AskedAt > time && look.Last < sequence);
}
