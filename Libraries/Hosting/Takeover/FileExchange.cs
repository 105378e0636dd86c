using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Import.JetStream;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Hosting.Takeover;

/// <summary>
/// Lets the server that takes over read the files of the others, by requests over the routes. They travel in an account of their own, which no client can log
/// in to, so the files are open only to servers that have the login of the routes.
/// </summary>
internal sealed class FileExchange : IInternalSubscriber, IDisposable
{
    /// <summary>Most bytes of a file in one answer.</summary>
    private const int ChunkBytes = 512 * 1024;

    private const string AccountName = "$BAYOU.TAKEOVER";

    /// <summary>The length in a request for the entries of a folder.</summary>
    private const int Listing = -1;

    /// <summary>The length in a request for the time of a file. An earlier version answers it with no bytes.</summary>
    private const int Time = -2;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(30);

    private readonly LocalFiles _files;
    private readonly Account _account;
    private readonly InternalPublishers _publishers;
    private readonly InternalSubscription[] _subscriptions;
    private readonly string _answers = $"answer.{Chance.NewGuid():N}.";
    private readonly AwaitedReplies<string, byte[]> _waiting = new();

    public FileExchange(AccountTable accounts, string name, LocalFiles files)
    {
        (_files, _account) = (files, accounts.GetOrAdd(AccountName));
        _publishers = new InternalPublishers(_account.Router);
        _subscriptions = Array.ConvertAll(
            [SubjectOf(name), _answers + "*"], subject => _account.Router.Subscribe(Encoding.UTF8.GetBytes(subject), this, scope: InterestScope.Cluster));
    }

    /// <summary>Whether a server's subscription for requests is known here.</summary>
    public bool Reaches(string server) => _publishers.Reaches(SubjectOf(server));

    /// <summary>The files of another server. A read throws <see cref="TimeoutException"/> if that server is gone.</summary>
    public IStoreFiles FilesOf(string server, CancellationToken cancellation) => new RemoteFiles(this, server, cancellation);

    public void OnMessage(in PublishedMessage message)
    {
        var payload = message.Payload.ToArray();
        if (message.ReplyTo.IsEmpty)
        {
            _waiting.Answer(Encoding.UTF8.GetString(message.Subject), payload);
            return;
        }

        // Not on the thread of the socket, since the disk may be slow.
        var replyTo = message.ReplyTo.ToArray();
        _ = Task.Run(() => _publishers.Send(replyTo, replyTo: [], Answer(payload)));
    }

    public void OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each message is handled on arrival.
    }

    public void Dispose() => Array.ForEach(_subscriptions, _account.Router.Unsubscribe);

    private static string SubjectOf(string server) => $"files.{ImportedSettings.IdOf(server)}";

    private static byte[] Encode(Action<BinaryWriter> write)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        write(writer);
        return bytes.ToArray();
    }

    /// <summary>An answer begins with the reason why the request has failed, which is empty if it has not.</summary>
    private byte[] Answer(byte[] request)
    {
        try
        {
            using var reader = new BinaryReader(new MemoryStream(request));
            var (path, offset, length) = (reader.ReadString(), reader.ReadInt64(), reader.ReadInt32());
            if (length == Time)
            {
                return _files.TimeOf(path) is { } time ? [0, .. Encode(writer => writer.Write(time))] : [0];
            }

            if (length != Listing)
            {
                var answer = new byte[1 + Math.Clamp(length, 0, ChunkBytes)];
                _files.Read(path, offset, answer.AsSpan(1));
                return answer;
            }

            return Encode(writer =>
            {
                writer.Write(string.Empty);
                foreach (var entry in _files.List(path))
                {
                    writer.Write(entry.Name);
                    writer.Write(entry.IsFolder);
                    writer.Write(entry.Length);
                }
            });
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException or FormatException)
        {
            return Encode(writer => writer.Write(exception.Message));
        }
    }

    private sealed class RemoteFiles(FileExchange exchange, string server, CancellationToken cancellation) : IStoreFiles
    {
        public string Name => server;

        public IReadOnlyList<StoreEntry> List(string folder)
        {
            using var reader = Ask(folder, 0, Listing);
            var entries = new List<StoreEntry>();
            while (reader.BaseStream.Position < reader.BaseStream.Length)
            {
                entries.Add(new StoreEntry(reader.ReadString(), reader.ReadBoolean(), reader.ReadInt64()));
            }

            return entries;
        }

        public void Read(string path, long offset, Span<byte> target)
        {
            for (var at = 0; at < target.Length; at += ChunkBytes)
            {
                var chunk = target.Slice(at, Math.Min(ChunkBytes, target.Length - at));
                using var reader = Ask(path, offset + at, chunk.Length);
                reader.ReadExactly(chunk);
            }
        }

        public long? TimeOf(string path)
        {
            using var reader = Ask(path, 0, Time);
            return reader.BaseStream.Position < reader.BaseStream.Length ? reader.ReadInt64() : null;
        }

        private BinaryReader Ask(string path, long offset, int length)
        {
            var replyTo = $"{exchange._answers}{Chance.NewGuid():N}";
            using var awaited = exchange._waiting.Expect(replyTo);
            var request = Encode(writer =>
            {
                writer.Write(path);
                writer.Write(offset);
                writer.Write(length);
            });
            if (exchange._publishers.Send(Encoding.UTF8.GetBytes(SubjectOf(server)), Encoding.UTF8.GetBytes(replyTo), request) == 0
                || !awaited.Reply.Wait(AnswerTimeout, cancellation))
            {
                throw new TimeoutException($"{server} does not answer");
            }

            var reader = new BinaryReader(new MemoryStream(awaited.Reply.Result));
            return reader.ReadString() is { Length: > 0 } failure ? throw new IOException($"{server}: {failure}") : reader;
        }
    }
}
