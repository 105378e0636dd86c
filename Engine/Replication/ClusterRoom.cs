using System.Collections.Concurrent;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication;

/// <summary>
/// The bytes that the limits of each silo leave for streams. A follower has to apply what is in the log, so its heartbeats tell its room to the leaders, which
/// refuse in its place. Any thread.
/// </summary>
/// <remarks>
/// A silo tells another one the room for all streams that the two have in common, and that one subtracts its own count of them. So what the first has yet
/// to store counts at once, also while it lags. A silo that is down holds up no stream: when it is back, it fetches only what it has room for.
/// </remarks>
internal sealed class ClusterRoom(PeerLiveness liveness)
{
    private readonly ConcurrentDictionary<SiloNumber, (long File, long Memory, bool RefusesFile, bool RefusesMemory)> _heard = new();

    /// <summary>This silo's room for the streams that it shares with another one, with memory storage or without; null where it has no limit.</summary>
    public Func<SiloNumber, bool, long?> Own { get; set; } = static (_, _) => null;

    /// <summary>The bytes that this silo has of the streams of one kind that have a replica on another silo too.</summary>
    public Func<SiloNumber, bool, long> Shared { get; set; } = static (_, _) => 0;

    /// <summary>Whether this silo has a limit of 0 for one kind of streams. That keeps new ones away, but is no lack of room for those that it has.</summary>
    public Func<bool, bool> Refuses { get; set; } = static _ => false;

    /// <summary>Adds this silo's room to a heartbeat for another one.</summary>
    public Heartbeat AddTo(SiloNumber receiver, Heartbeat heartbeat)
    {
        if (Own(receiver, false) is { } file)
        {
            heartbeat.FileRoom = file;
        }

        if (Own(receiver, true) is { } memory)
        {
            heartbeat.MemoryRoom = memory;
        }

        (heartbeat.RefusesFile, heartbeat.RefusesMemory) = (Refuses(false), Refuses(true));
        return heartbeat;
    }

    public void OnHeartbeat(SiloNumber from, Heartbeat heartbeat)
    {
        var room = (heartbeat.HasFileRoom ? heartbeat.FileRoom : long.MaxValue, heartbeat.HasMemoryRoom ? heartbeat.MemoryRoom : long.MaxValue,
            heartbeat.RefusesFile, heartbeat.RefusesMemory);
        if (!_heard.TryGetValue(from, out var before) || before != room)
        {
            _heard[from] = room;
        }
    }

    /// <summary>The bytes that a silo has left for further streams of one kind; null if it has no limit, or has told of none.</summary>
    public long? LeftOn(SiloNumber silo, SiloNumber own, bool isInMemory)
    {
        var room = silo == own ? Own(silo, isInMemory) : _heard.TryGetValue(silo, out var heard) ? (isInMemory ? heard.Memory : heard.File) : null;
        return room is null or long.MaxValue ? null : room - Shared(silo, isInMemory);
    }

    /// <summary>Whether a silo's limit lets it take a new stream that may grow to so many bytes.</summary>
    public bool Takes(SiloNumber silo, SiloNumber own, bool isInMemory, long bytes) => !(bytes > LeftOn(silo, own, isInMemory))
        && !(silo == own ? Refuses(isInMemory) : _heard.TryGetValue(silo, out var heard) && (isInMemory ? heard.RefusesMemory : heard.RefusesFile));

    /// <summary>Whether the other silos with these replicas have room for more bytes, as far as they are up.</summary>
    public bool Fits(IReadOnlyList<ulong> replicas, bool isInMemory, long bytes)
    {
        for (var i = 0; i < replicas.Count; i++)
        {
            var silo = new ReplicaId(replicas[i]).Silo;
            if (_heard.TryGetValue(silo, out var room) && Shared(silo, isInMemory) + bytes > (isInMemory ? room.Memory : room.File) && liveness.IsAlive(silo))
            {
                return false;
            }
        }

        return true;
    }
}
