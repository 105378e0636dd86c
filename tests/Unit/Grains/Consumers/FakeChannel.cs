using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Subjects;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>A channel without log or threads for one delivery. Turns run when the test says so, and the delivery's questions are counted.</summary>
internal sealed class FakeChannel : IChannelView, IReplicaScheduler
{
    private readonly Listeners _news = new();
    private readonly Listeners<Action<SequenceRange>> _removals = new();
    private readonly SequenceSet _removed = new();
    private readonly Queue<IThreadPoolWorkItem> _work = new();
    private ulong _last;
    private bool _holdsLease = true;

    public FakeChannel() => Turns = new SerialExecutor(this, Fail);

    public FakeTimeProvider Time { get; } = new();

    public SerialExecutor Turns { get; }

    /// <summary>Questions that the delivery has asked so far.</summary>
    public long Steps { get; private set; }

    /// <summary>How often the delivery asked the other replicas whether this one leads.</summary>
    public int Confirmations { get; private set; }

    public bool IsWatchedForRemovals => _removals.All.ToArray().Any(static listener => listener is not null);

    /// <summary>Reports of progress that are in the log.</summary>
    public List<Progress> Log { get; } = [];

    public ChannelName Name { get; } = new("orders");

    public GroupId Group { get; } = new(1);

    public ChannelPolicy Policy { get; set; } = ChannelPolicy.Default;

    public StreamSettings? Stream => null;

    public MessageSubjects Subjects { get; } = new("orders");

    public RecordEncryption Encryption => RecordEncryption.None;

    public ulong FirstSequence { get; set; } = 1;

    public ulong LastSequence => Step(_last);

    public bool RemovesAcknowledged => false;

    public bool HoldsLease
    {
        get => Step(_holdsLease);
        set => _holdsLease = value;
    }

    public static void Fail(Exception exception) => Assert.Fail($"{exception}");

    public void Publish(int count = 1)
    {
        _last += (ulong)count;
        _news.Tell();
        Run();
    }

    public void Remove(ulong first, ulong last)
    {
        _removed.Add(first, last);
        foreach (var listener in _removals.All)
        {
            listener?.Invoke(new SequenceRange(first, last));
        }

        _news.Tell();
    }

    /// <summary>Runs turns until there is none left, and returns the result of a call that waited for them.</summary>
    public T Run<T>(Task<T> call)
    {
        Run();
        Assert.True(call.IsCompleted);
        return call.Result;
    }

    public void Run(TimeSpan later = default)
    {
        Time.Advance(later);
        while (_work.TryDequeue(out var work))
        {
            work.Execute();
        }
    }

    public async Task ConfirmLeadingAsync()
    {
        Confirmations++;
        await NextTurnAsync();
    }

    public Task SyncAsync() => Task.CompletedTask;

    public async Task ProposeAsync(ChannelCommand command)
    {
        await NextTurnAsync();
        Log.Add(command.Progress);
    }

    public IDisposable Listen(Action onNews) => _news.Add(onNews);

    public IDisposable ListenForRemovals(Action<SequenceRange> onRemoved) => _removals.Add(onRemoved);

    public IBatchReader OpenReader() => new Reader(this);

    public IBatchReader OpenScan() => new Reader(this);

    public bool IsDeleted(ulong sequence) => Step(sequence < FirstSequence || _removed.Contains(sequence));

    public ulong NextHeld(ulong sequence) => Step(_removed.NextOutside(Math.Max(sequence, FirstSequence)));

    public bool HasExpired(ReadOnlySpan<byte> headers, long timestamp) => false;

    public ulong CountBetween(ulong after, ulong until)
    {
        after = Math.Max(after, FirstSequence - 1);
        return Step(after >= until ? 0 : until - after - _removed.CountIn(after + 1, until));
    }

    public void NoteUse() => Steps++;

    public void Schedule(IThreadPoolWorkItem worker) => _work.Enqueue(Step(worker));

    public void StartJournal(ISiloStore store) => throw new NotSupportedException();

    public void RunLong(Func<Task> job) => throw new NotSupportedException();

    private Task<bool> NextTurnAsync() => Turns.RunAsync(static () => Task.FromResult(true));

    private T Step<T>(T answer)
    {
        Steps++;
        return answer;
    }

    /// <summary>Each message is a batch of its own.</summary>
    private sealed class Reader(FakeChannel channel) : IBatchReader
    {
        public ulong NextSequence { get; private set; } = 1;

        public void Seek(ulong sequence) => NextSequence = sequence;

        public bool TryRead(out RecordBatch batch)
        {
            batch = default;
            if (NextSequence > channel.LastSequence)
            {
                return false;
            }

            var builder = new RecordBatchBuilder(RecordEncryption.None);
            builder.Add(NewRecord.Of([], [], [], [], "message"u8));
            var bytes = builder.Build(0, 0);
            RecordBatchStamp.Apply(bytes, NextSequence++, timestamp: 1, term: 1, accountedBytes: 0);
            return RecordBatch.TryRead(bytes, out batch) == RecordBatchError.None;
        }

        public void Dispose()
        {
            // It holds nothing.
        }
    }
}
