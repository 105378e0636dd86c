using System.Collections.Concurrent;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication;

/// <summary>
/// The bytes that the limits of each silo leave for streams. A follower has to apply what is in the log, so its heartbeats tell its room to the leaders, which
/// refuse in its place. Any thread.
/// </summary>
internal sealed class ClusterRoom(PeerLiveness liveness)
{
    private readonly ConcurrentDictionary<SiloNumber, (long File, long Memory)> _heard = new();

    /// <summary>This silo's room for streams with memory storage, or for the others; null where it has no limit.</summary>
    public Func<bool, long?> Own { get; set; } = static _ => null;

    /// <summary>Adds this silo's room to a heartbeat.</summary>
    public Heartbeat AddTo(Heartbeat heartbeat)
    {
        if (Own(false) is { } file)
        {
            heartbeat.FileRoom = file;
        }

        if (Own(true) is { } memory)
        {
            heartbeat.MemoryRoom = memory;
        }

        return heartbeat;
    }

    public void OnHeartbeat(SiloNumber from, Heartbeat heartbeat)
    {
        var room = (heartbeat.HasFileRoom ? heartbeat.FileRoom : long.MaxValue, heartbeat.HasMemoryRoom ? heartbeat.MemoryRoom : long.MaxValue);
        if (!_heard.TryGetValue(from, out var before) || before != room)
        {
            _heard[from] = room;
        }
    }

    /// <summary>Whether the other silos with these replicas have room for more bytes. One that is down does not count: its word is out of date.</summary>
    public bool Fits(IReadOnlyList<ulong> replicas, bool isInMemory, long bytes)
    {
        for (var i = 0; i < replicas.Count; i++)
        {
            var silo = new ReplicaId(replicas[i]).Silo;
            if (_heard.TryGetValue(silo, out var room) && bytes > (isInMemory ? room.Memory : room.File) && liveness.IsAlive(silo))
            {
                return false;
            }
        }

        return true;
    }
}
