using Bayou.Load.JetStream;
using Bayou.Load.KeyValue;
using Bayou.Load.Logs;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.SideBySide;

/// <summary>Prepares each kind of <see cref="Neighbour"/> on servers that run.</summary>
/// <param name="servers">The servers of one row.</param>
/// <param name="crew">Holds the connections and threads of the neighbour.</param>
/// <param name="duration">The time of the row.</param>
/// <param name="scale">Share of the data that is backed up, replayed or caught up with.</param>
public sealed class Neighbours(Servers servers, Crew crew, TimeSpan duration, double scale)
{
    /// <summary>Large, since a server that syncs each message would take minutes to be filled with small ones.</summary>
    private const int StoredSize = 64 << 10;
    private const int StoredWindow = 64;

    private readonly ProgressLine _quiet = new(isQuiet: true);

    public static Neighbour None() => new(static end => end.WaitHandle.WaitOne());

    /// <summary>Another stream that takes all the messages of 1 KiB that it can.</summary>
    public Neighbour Flood()
    {
        var workload = NeighbourRow.WorkloadOf(1024, PayloadKind.Json) with { Duration = duration };
        var publisher = new WindowedPublisher(CreateStream().OpenPublisher(crew, 0, workload), 0, workload, window: 4096, crew.CreateGate(), _quiet);
        crew.Add(publisher.Publish);
        crew.Add(publisher.ReadAcks);
        return new(_ => crew.Run()) { Bytes = ("stored", () => publisher.Count * workload.SizeBytes) };
    }

    /// <summary>One snapshot of a stream after the other, as <c>nats stream backup</c> takes them.</summary>
    public Neighbour Backup()
    {
        var (stream, received) = (CreateStream(), 0L);
        Fill(stream, mebibytes: 256);
        var (api, chunks) = (new JetStreamApi(crew.Connect("load-api")), crew.Connect("load-backup"));
        return new(Repeat(() => api.ReadSnapshot(stream.Name, chunks, bytes => Interlocked.Add(ref received, bytes))))
        {
            Bytes = ("backed up", () => Interlocked.Read(ref received)),
        };
    }

    /// <summary>One waiting publisher that overwrites random keys of a bucket of 64 MiB, whose values have been overwritten before.</summary>
    public Neighbour Compaction()
    {
        const int Keys = 4096;
        var workload = NeighbourRow.WorkloadOf(16 << 10, PayloadKind.Random) with { Messages = 2 * Keys };
        var port = new KeyValueBucket(crew, new KeySpread(Keys), "file", replicas: 1).OpenPublisher(crew, 0, workload);
        var (output, number) = (workload.CreateOutput(port.Connection), 0L);
        while (number < workload.Messages)
        {
            Put();
        }

        return new(Repeat(Put)) { Bytes = ("rewritten", servers.FilesOf(0).CountRewritten) };

        void Put()
        {
            port.Write(output, new Stamp(Publisher: 0, number++, IsLast: false));
            output.Flush();
            port.ReadAck(port.Connection.Receive());
        }
    }

    /// <summary>One replay of a stream after the other, each after its files were dropped from the page cache.</summary>
    public Neighbour ColdReplay()
    {
        var (stream, passes, processes) = (CreateStream(), 0, servers.Processes);
        var workload = Fill(stream, mebibytes: 256);
        var evict = servers.FilesOf(0).PrepareEviction();
        return new(Repeat(Replay)) { Bytes = ("read from disk", () => processes.ReadBytes() ?? 0) };

        void Replay()
        {
            evict();
            new LogSubscriber(stream.OpenSubscriber(crew, passes++, LogStart.First), workload, _quiet).Run();
        }
    }

    /// <summary>The last server was stopped while a stream was filled. The row begins when it listens again, and ends when it is current.</summary>
    public Neighbour CatchUp()
    {
        var (stream, late) = (CreateStream(), servers.Count - 1);
        servers.Stop(late);
        Recovery.AwaitPublish(servers, stream.Subject);
        var workload = Fill(stream, mebibytes: 1024);
        return new(end => servers.Until("current", () => end.WaitHandle.WaitOne(100) || IsCurrent()))
        {
            Begin = () =>
            {
                servers.Begin(late);
                servers.Until("listening", () => servers.IsListening(late));
            },
            Bytes = ("written by the replica", () => servers.ProcessOf(late).WrittenBytes() ?? 0),
        };

        bool IsCurrent() => servers.CountBytes(late) >= workload.Messages * workload.SizeBytes && servers.IsHealthy(late);
    }

    /// <summary>One server after the other gets SIGTERM and starts again, as soon as all are healthy. Each has at least one turn.</summary>
    public Neighbour RollingRestart()
    {
        return new(Restart) { MayOverrun = true };

        void Restart(CancellationToken end)
        {
            for (var turn = 0; turn < servers.Count || !end.IsCancellationRequested; turn++)
            {
                servers.Stop(turn % servers.Count);
                servers.Begin(turn % servers.Count);
                servers.AwaitHealth();
            }
        }
    }

    private static Action<CancellationToken> Repeat(Action step) => end =>
    {
        while (!end.IsCancellationRequested)
        {
            step();
        }
    };

    private JetStreamStream CreateStream() => NeighbourRow.CreateStream(servers, crew);

    private Workload Fill(JetStreamStream stream, int mebibytes)
    {
        var messages = Math.Max(1, (long)(scale * mebibytes * (1 << 20) / StoredSize));
        var workload = NeighbourRow.WorkloadOf(StoredSize, PayloadKind.Random) with { Messages = messages };
        LogReplayScenario.Fill(crew, stream, workload, StoredWindow, _quiet);
        return workload;
    }
}
