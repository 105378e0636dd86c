using System.Buffers;
using System.Runtime.InteropServices;
using Bayou.Records;
using Bayou.Storage.Journal;

namespace Bayou.Storage.Unsynced;

/// <summary>
/// Holds entries that are acknowledged before they are synced. They are written to a file at once, so that the system has them if the process is killed, and
/// go to the journal a moment later. The journal alone is ever synced, so a power cut takes at most the newest entries of these groups.
/// <para>There are two files: one takes entries, and the other is emptied when the journal has synced what it holds.</para>
/// </summary>
/// <param name="disk">Where the files are.</param>
/// <param name="identity">The silo and its start.</param>
/// <param name="maxBytes">Most bytes in both files.</param>
/// <param name="journal">Queues a write or a command.</param>
internal sealed class UnsyncedLog(IDisk disk, SiloIdentity identity, long maxBytes, Action<JournalWrite> journal) : IDisposable
{
    /// <summary>Most messages that are not synced. It is no setting, since a later start relies on it as the most that can be lost.</summary>
    public const int MaxMessages = 50_000;

    /// <summary>A sync begins without waiting for its time once a file has this part of the limits.</summary>
    private const int EagerShare = 4;

    private readonly ulong _seed = JournalLayout.SiloSeed(identity.Silo);

    /// <summary>Held while a file is written. Other groups never wait for it.</summary>
    private readonly Lock _filing = new();

    /// <summary>The entries that the journal has yet to get. Locked while they are added or handed over, which keeps their order.</summary>
    private readonly Dictionary<GroupId, JournalWrite> _held = [];
    private volatile bool _holdsAny;
    private Half? _current;
    private Half? _other;

    /// <summary>The bytes and messages of the other file, until the journal has synced them.</summary>
    private volatile Amount? _syncing;
    private volatile bool _isAllSynced;

    /// <summary>Takes the entries of a write, unless too much is unsynced. The caller may use the write again at once.</summary>
    public bool TryAppend(JournalWrite write, int messages)
    {
        var bytes = write.EntryBytes + ((long)write.Entries.Count * UnsyncedLayout.HeaderBytes);
        lock (_filing)
        {
            var (half, syncing) = (_current ?? Create(), _syncing);
            if (half.Length + bytes + (syncing?.Bytes ?? 0) > maxBytes || (long)half.Messages + messages + (syncing?.Messages ?? 0) > MaxMessages)
            {
                Sync();
                return false;
            }

            Write(half, write, (int)bytes);
            half.Messages += messages;
            lock (_held)
            {
                ref var held = ref CollectionsMarshal.GetValueRefOrAddDefault(_held, write.Group, out _);
                (held ??= new JournalWrite { Group = write.Group }).Entries.AddRange(write.Entries);
                _holdsAny = true;
            }

            if (half.Length >= maxBytes / EagerShare || half.Messages >= MaxMessages / EagerShare)
            {
                Sync();
            }

            return true;
        }
    }

    /// <summary>Gives the journal the entries of a group, before a later write of that group.</summary>
    public void HandOver(GroupId group)
    {
        if (!_holdsAny)
        {
            return;
        }

        lock (_held)
        {
            if (_held.Remove(group, out var held))
            {
                journal(held);
            }
        }
    }

    /// <summary>Gives the journal all entries.</summary>
    public void HandOver()
    {
        lock (_held)
        {
            foreach (var held in _held.Values)
            {
                journal(held);
            }

            _held.Clear();
            _holdsAny = false;
        }
    }

    /// <summary>Begins to make all entries durable, unless the sync before is still under way.</summary>
    public void Sync()
    {
        lock (_filing)
        {
            if (_syncing is not null || _current is not { Length: > 0 } full)
            {
                return;
            }

            HandOver();
            _syncing = new Amount(full.Length, full.Messages);
            (_current, _other) = (_other, full);
            journal(new JournalWrite
            {
                Command = JournalCommand.Barrier,
                Completed = _ =>
                {
                    full.File.SetLength(0);
                    (full.Length, full.Messages) = (0, 0);
                    _syncing = null;
                },
            });
        }
    }

    /// <summary>Gives the journal the last entries. If it syncs them, <see cref="Dispose"/> removes the files, and so the sign of a possible loss.</summary>
    public void Close()
    {
        if (_current is not null)
        {
            HandOver();
            journal(new JournalWrite { Command = JournalCommand.Barrier, Completed = _ => _isAllSynced = true });
        }
    }

    public void Dispose()
    {
        _current?.File.Dispose();
        _other?.File.Dispose();
        if (_isAllSynced)
        {
            _isAllSynced = false;
            disk.Delete(_current!.Path);
            disk.Delete(_other!.Path);
            disk.SyncDirectory(JournalLayout.FolderName);
        }
    }

    /// <summary>The names are durable before the first entry is taken: they tell the next start that entries may be lost.</summary>
    private Half Create()
    {
        var (first, second) = (Open('a'), Open('b'));
        disk.SyncDirectory(JournalLayout.FolderName);
        _other = second;
        return _current = first;

        Half Open(char half)
        {
            var path = UnsyncedLayout.PathOf(identity.Epoch, disk.Boot, half);
            return new Half(path, disk.Open(path, create: true));
        }
    }

    private void Write(Half half, JournalWrite write, int bytes)
    {
        var (buffer, length) = (ArrayPool<byte>.Shared.Rent(bytes), 0);
        foreach (ref readonly var entry in CollectionsMarshal.AsSpan(write.Entries))
        {
            length += UnsyncedLayout.Write(buffer.AsSpan(length), _seed, write.Group, entry);
        }

        half.File.Write(buffer.AsSpan(0, length), half.Length);
        half.Length += length;
        ArrayPool<byte>.Shared.Return(buffer);
    }

    private sealed record Amount(long Bytes, int Messages);

    private sealed class Half(string path, IDiskFile file)
    {
        public string Path => path;

        public IDiskFile File => file;

        public long Length { get; set; }

        public int Messages { get; set; }
    }
}
