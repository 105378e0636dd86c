using System.IO.Pipelines;
using System.Net;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports;

namespace Bayou.Unit.Gateway.Routing;

/// <summary>Takes bytes at once, or holds back the writer until told otherwise.</summary>
internal sealed class FakeTransport : IConnectionTransport
{
    private TaskCompletionSource? _blocked;

    /// <summary>Whether the written bytes are kept for the test.</summary>
    public bool KeepsWrites { get; init; } = true;

    public List<string> Writes { get; } = [];

    public bool IsAborted { get; private set; }

    public int CancelReadCount { get; private set; }

    public IPEndPoint? RemoteEndPoint => null;

    public PipeReader Input => throw new NotSupportedException("Nothing is read here.");

    public string Written => string.Concat(Writes);

    public void Block() => _blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Unblock()
    {
        var blocked = _blocked;
        _blocked = null;
        blocked?.SetResult();
    }

    /// <summary>Takes the current write, and holds back the next one.</summary>
    public void LetOneThrough()
    {
        var blocked = _blocked!;
        Block();
        blocked.SetResult();
    }

    public void Break(Exception? failure = null) => _blocked?.SetException(failure ?? new IOException("broken"));

    public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        if (KeepsWrites)
        {
            Writes.Add(Encoding.Latin1.GetString(bytes.Span));
        }

        return _blocked is { } blocked ? new ValueTask(blocked.Task) : ValueTask.CompletedTask;
    }

    public void CancelRead() => CancelReadCount++;

    public ValueTask EndOutputAsync(ClosedReason reason) => ValueTask.CompletedTask;

    public void Abort() => IsAborted = true;
}
