using System.Text;

namespace Bayou.Storage.Disk;

/// <summary>
/// Keeps a second server out of a directory whose file system has no locks, or perhaps none that other machines see. The file OWNER names the directory's
/// owner. A server that wants the directory writes a request there and waits. The owner polls the file and overwrites any request with its own name, so the
/// other server gives up. An owner loses the directory only if it stalls for the whole wait, and then learns that from the file.
/// </summary>
internal sealed class OwnerFile : IDisposable
{
    public const string Name = "OWNER";

    private const string Asks = "wanted by ";
    private const string Has = "held by ";

    /// <summary>Every text is padded to this length, so that it fully overwrites the previous one. Machine names have at most 64 characters.</summary>
    private const int TextBytes = 256;

    /// <summary>Consecutive polls in which a server must find its request unchanged before it owns the directory.</summary>
    private const int QuietLooks = 8;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly string _root;
    private readonly string _path;
    private readonly string _server;
    private readonly ManualResetEventSlim _ended = new();
    private Thread? _thread;

    private OwnerFile(string root, string server)
    {
        _root = root;
        _path = Path.Combine(root, Name);
        _server = server;
    }

    /// <summary>
    /// Claims a directory, which takes two seconds. Throws <see cref="DirectoryInUseException"/> if another server owns it or is claiming it too.
    /// </summary>
    /// <param name="root">The directory.</param>
    /// <param name="server">A unique, human-readable name of this server.</param>
    /// <param name="time">Detects stalls of this server or of the file system.</param>
    /// <param name="pause">Sleeps for the given time.</param>
    public static OwnerFile Claim(string root, string server, TimeProvider time, Action<TimeSpan> pause)
    {
        var owner = new OwnerFile(root, server);
        owner.Write(Asks);
        for (var look = 0; look < QuietLooks; look++)
        {
            var began = time.GetTimestamp();
            pause(Interval);
            if (owner.Read() is var text && text != Asks + server)
            {
                throw new DirectoryInUseException(root, new IOException($"{Name} says that it is {text}"));
            }

            // Whatever stalled this server may have stalled the owner too, so the wait starts over.
            if (time.GetElapsedTime(began) > QuietLooks * Interval)
            {
                look = -1;
            }
        }

        owner.Write(Has);
        return owner;
    }

    /// <summary>Starts a thread that keeps the claim on the directory, and calls back if another server has taken it.</summary>
    public void Watch(Action<Exception> fail)
    {
        _thread = new Thread(Run) { IsBackground = true, Name = "owner" };
        _thread.Start();

        void Run()
        {
            while (!_ended.Wait(Interval))
            {
                if (FindSuccessor() is { } successor)
                {
                    fail(Lost(successor));
                    return;
                }
            }
        }
    }

    /// <summary>
    /// Throws if another server has taken the directory, since that server may have read it before the last sync. Call it after every sync, before the sync
    /// is reported. A server that takes the directory later finds the synced data.
    /// </summary>
    public void Confirm()
    {
        try
        {
            if (Look() is { } successor)
            {
                throw Lost(successor);
            }
        }
        catch (Exception e) when (e is not DirectoryInUseException && RealDisk.IsFailure(e))
        {
            throw RealDisk.Failure("read", _path, e);
        }
    }

    /// <summary>Polls once and keeps the claim. Returns the file's text if another server has taken the directory, otherwise null.</summary>
    public string? FindSuccessor()
    {
        try
        {
            return Look();
        }
        catch (Exception e) when (RealDisk.IsFailure(e))
        {
            // The owner is unknown. If the disk is failing, the store's next write reports that and ends the server.
            return null;
        }
    }

    public void Dispose()
    {
        _ended.Set();
        _thread?.Join();
        _ended.Dispose();
    }

    private string? Look()
    {
        try
        {
            var text = Read();
            if (text == Has + _server)
            {
                return null;
            }

            if (text.StartsWith(Has, StringComparison.Ordinal))
            {
                return text;
            }
        }
        catch (FileNotFoundException)
        {
            // The file was deleted from outside; it is written again below.
        }

        Write(Has);
        return null;
    }

    private DirectoryInUseException Lost(string successor) =>
        new(_root, new IOException($"this one stood still meanwhile, and {Name} says that it is {successor}"));

    /// <summary>Reopens the file for each read, since only then does a network file system check whether another machine has changed it.</summary>
    private string Read()
    {
        using var file = File.OpenHandle(_path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var bytes = new byte[TextBytes];
        return Encoding.UTF8.GetString(bytes, 0, RandomAccess.Read(file, bytes, fileOffset: 0)).TrimEnd();
    }

    private void Write(string verb)
    {
        using var file = File.OpenHandle(_path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite);
        RandomAccess.Write(file, Encoding.UTF8.GetBytes((verb + _server).PadRight(TextBytes - 1) + "\n"), fileOffset: 0);
        SystemCalls.Current.SyncData(file, _path);
    }
}
