using Bayou.Storage;

namespace Bayou.Replication.Peers;

/// <summary>
/// The starts that this silo's data directory has been through. Peers remember the newest start that they heard of, in the metadata and in memory, and name it
/// in every frame. A directory that does not know that start is an earlier state of the directory that they heard, or a copy that has diverged: it lacks data
/// acknowledged since, and must take part in nothing. Counting starts would not do, since a copy that is restarted often enough, as by a supervisor, reaches a
/// higher count than any other.
/// <para>
/// A copy made since the newest start that any peer remembers cannot be detected: the silo may as well have been stopped then. That covers a copy made since
/// the silo's last start. It also covers a copy from the start before, if all silos lost power after hearing the last start and before the metadata noted it,
/// which takes the metadata leader one round. A leader that keeps running still finds out: it knows that the log was longer.
/// </para>
/// </summary>
/// <param name="starts">The starts, latest first, including the present one. A directory remembers some hundreds.</param>
internal sealed class IncarnationHistory(IReadOnlyList<SiloStart> starts)
{
    private ulong _noted;

    public SiloStart Present => starts[0];

    /// <summary>Whether the directory has been through a start that a peer knows; true if the peer names none. Any thread.</summary>
    public bool Remembers(SiloStart start) => start.Epoch <= Volatile.Read(ref _noted) || starts.Contains(start);

    /// <summary>
    /// Notes a start that the metadata on this silo knows. Older starts need not be remembered from here on: this one came after them. False if the directory
    /// has not been through it.
    /// </summary>
    public bool TryNote(SiloStart noted)
    {
        if (!starts.Contains(noted) && !starts[^1].IsNewerThan(noted))
        {
            return false;
        }

        Volatile.Write(ref _noted, Math.Max(_noted, noted.Epoch));
        return true;
    }
}
