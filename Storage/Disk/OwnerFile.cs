using System.Text;

namespace Bayou.Storage.Disk;

/// <summary>
/// Keeps a second server out of a directory where the file system has no locks, or perhaps none that other machines see: the file OWNER says whose the
/// directory is. Who wants it writes himself there and waits. A server that has the directory looks again and again, and where another one asks for it, puts
/// itself back, so that the other gives up. Only a server that stood still for as long as that one waits has lost the directory, and learns it here.
/// </summary>
internal sealed class OwnerFile : IDisposable
{
    private const string Name = "OWNER";
    private const string Asks = "wanted by ";
    private const string Has = "held by ";

    /// <summary>One length for every text, so that each replaces the one before as a whole. Names of machines have 64 characters at most.</summary>
    private const int TextBytes = 256;

    /// <summary>How often in a row a server must have found itself there before the directory is its own.</summary>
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

    /// <summary>Gets a directory, which takes two seconds; <see cref="DirectoryInUseException"/> when another server has it, or wants it as well.</summary>
    /// <param name="root">The directory.</param>
    /// <param name="server">Names this server to people; no two have the same name.</param>
    /// <param name="time">Tells when this server, or the file system, stood still.</param>
    /// <param name="pause">Waits.</param>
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

            // What held this server up may have held up the one that has the directory.
            if (time.GetElapsedTime(began) > QuietLooks * Interval)
            {
                look = -1;
            }
        }

        owner.Write(Has);
        return owner;
    }

    /// <summary>Keeps the directory from now on, on a thread of its own, and says when another server has it.</summary>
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
    /// Behind every sync and before anybody hears of it: throws where another server has the directory, which may have read it before the sync. One that
    /// gets it later finds what was synced.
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

    /// <summary>Looks once, and keeps the directory unless another server has it by now: then the result says which.</summary>
    public string? FindSuccessor()
    {
        try
        {
            return Look();
        }
        catch (Exception e) when (RealDisk.IsFailure(e))
        {
            // Nothing was learnt. If it is the disk that fails, the store's next write says so, and ends the server.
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
