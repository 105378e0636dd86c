using System.Buffers;
using System.IO.Pipelines;
using Bayou.Grains.Interfaces;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Cuts an answer into parts for a NATS client. A download waits while its parts are not read.</summary>
internal sealed class ClientAnswer : IAsyncDisposable
{
    /// <summary>How long the client may take to ask for the next part.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    private const int PartBytes = 256 << 10;

    private readonly Pipe _body = new(new PipeOptions(pauseWriterThreshold: 4 * PartBytes, resumeWriterThreshold: 2 * PartBytes));
    private readonly CancellationTokenSource _ended = new();
    private readonly Task _writing;

    /// <summary>Set before the first byte is written.</summary>
    private int _status;

    /// <summary>Whether a download has failed halfway.</summary>
    private bool _isBroken;

    public ClientAnswer(Task<Answer> answer) => _writing = WriteAsync(answer);

    public static AnswerPart Unknown => Failure(StatusCodes.Status404NotFound, "This server has no such page or action. It may be an older version.");

    public static AnswerPart BrokenOff =>
        Failure(StatusCodes.Status503ServiceUnavailable, "The answer broke off, since a part of the cluster does not answer.");

    public static AnswerPart Failure(int status, string reason) => Whole(Answer.Failure(status, reason));

    /// <summary>A short answer in one part.</summary>
    public static AnswerPart Whole(Answer answer) => new(answer.Status, answer.Json, IsLast: true);

    /// <summary>Waits for a full part, or for the end. Throws what the operation has thrown.</summary>
    public async Task<AnswerPart> ReadAsync()
    {
        var read = await _body.Reader.ReadAtLeastAsync(PartBytes, CancellationToken.None);
        var part = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, PartBytes));
        var result = new AnswerPart(_status, part.ToArray(), read.IsCompleted && part.Length == read.Buffer.Length);
        _body.Reader.AdvanceTo(part.End);
        return _isBroken ? BrokenOff : result;
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await _body.Reader.CompleteAsync();
        await _writing;
        _ended.Dispose();
    }

    private async Task WriteAsync(Task<Answer> answering)
    {
        Exception? fault = null;
        try
        {
            var answer = await answering;
            _status = answer.Status;
            await (answer.Download ?? Download.Of(answer.Json)).WriteAsync(_body.Writer.AsStream(leaveOpen: true), _ended.Token);
        }
        catch (Exception exception) when (AdministrationResponder.IsOutOfReach(exception))
        {
            _isBroken = true;
        }
        catch (Exception exception)
        {
            fault = exception;
        }

        await _body.Writer.CompleteAsync(fault);
    }
}
