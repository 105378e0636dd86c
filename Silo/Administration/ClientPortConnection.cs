using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Bayou.Gateway.Pages.Administration;
using Bayou.Silo.Commands;
using NATS.Client.Core;

namespace Bayou.Silo.Administration;

/// <summary>Carries requests for operations over a NATS connection; see <see cref="ClientRequests"/>.</summary>
internal sealed class ClientPortConnection : IAdminConnection
{
    /// <summary>The advice for an address that may be that of a nats-server.</summary>
    private const string BehindNats = "A nats-server does not answer this command. If Bayou is behind it, ask its monitoring port: -s http://host:8222.";

    /// <summary>Longer than any wait of the callers, who cancel their requests themselves.</summary>
    private static readonly NatsSubOpts Patient = new() { Timeout = TimeSpan.FromDays(1), ThrowIfNoResponders = true };

    private readonly NatsConnection _nats;
    private readonly TaskCompletionSource<string> _refusal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _closed = new();

    public ClientPortConnection(NatsOpts options)
    {
        _nats = new NatsConnection(options);
        _nats.ServerError += (_, refused) =>
        {
            _refusal.TrySetResult(refused.Message);
            return ValueTask.CompletedTask;
        };
    }

    public string Address => _nats.Opts.Url;

    /// <summary>A monitoring port sends no greeting. A nats-server with JetStream takes these requests, and answers none.</summary>
    public string AdviceOnSilence => _nats.ServerInfo is null ? "If this is a monitoring port, write http:// before its address." : BehindNats;

    public int? MaxRequestBytes => _nats.ServerInfo?.MaxPayload;

    public async Task<(HttpStatusCode Status, Stream Body)> SendAsync(Operation operation, string request, CancellationToken cancellation)
    {
        try
        {
            await _nats.ConnectAsync().AsTask().WaitAsync(cancellation);
        }
        catch (NatsException exception)
        {
            throw exception.GetBaseException() is NatsServerException { IsAuthError: true } refused
                ? new HttpRequestException($"The login was refused: {refused.Error}", inner: null, HttpStatusCode.Unauthorized)
                : new HttpRequestException(HttpRequestError.ConnectionError, exception.GetBaseException() is TimeoutException
                    ? $"{NatsLogin.Explain(exception)} {AdviceOnSilence}"
                    : NatsLogin.Explain(exception));
        }

        var first = await AskAsync(operation.Subject, Encoding.UTF8.GetBytes(request), cancellation);
        var body = new Pipe();
        _ = CopyAsync(first, body.Writer, _closed.Token);
        return (StatusOf(first), body.Reader.AsStream());
    }

    public void Dispose()
    {
        _closed.Cancel();
        _closed.Dispose();

        // The command has nothing left to send, so it need not wait for the connection to close.
        _ = _nats.DisposeAsync().AsTask();
    }

    private static HttpStatusCode StatusOf(NatsMsg<byte[]> part) =>
        part.Headers?.TryGetLastValue(ClientRequests.StatusHeader, out var text) == true && int.TryParse(text, CultureInfo.InvariantCulture, out var status)
            ? (HttpStatusCode)status
            : throw new HttpRequestException("Another program than a Bayou server has answered.");

    private async Task CopyAsync(NatsMsg<byte[]> part, PipeWriter body, CancellationToken closed)
    {
        try
        {
            var status = StatusOf(part);
            while (!(await body.WriteAsync(part.Data, closed)).IsCompleted && part.Headers!.TryGetLastValue(ClientRequests.NextHeader, out var next))
            {
                part = await AskAsync(ClientRequests.Next, Encoding.UTF8.GetBytes(next), closed);
                if (StatusOf(part) != status)
                {
                    throw new HttpRequestException("The server has broken its answer off.");
                }
            }

            await body.CompleteAsync();
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            await body.CompleteAsync(new IOException(exception.Message, exception));
        }
    }

    private async Task<NatsMsg<byte[]>> AskAsync(string page, byte[] payload, CancellationToken cancellation)
    {
        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _nats.ConnectionDisconnected += OnLostAsync;
        try
        {
            var asking = _nats.RequestAsync<byte[], byte[]>(ClientRequests.Prefix + page, payload, replyOpts: Patient, cancellationToken: cancellation)
                .AsTask();
            var first = await Task.WhenAny(asking, _refusal.Task, lost.Task);
            return first == asking ? await asking
                : first == lost.Task ? throw new HttpRequestException("The connection broke before the answer came.")
                : throw new HttpRequestException($"The server refused: {await _refusal.Task}", inner: null, HttpStatusCode.Forbidden);
        }
        catch (NatsNoRespondersException exception)
        {
            throw new HttpRequestException($"This address takes no such request. It may be an older version, or not Bayou. {BehindNats}", exception);
        }
        catch (NatsException exception)
        {
            throw new HttpRequestException(exception.Message, exception);
        }
        finally
        {
            _nats.ConnectionDisconnected -= OnLostAsync;
        }

        ValueTask OnLostAsync(object? sender, NatsEventArgs args)
        {
            lost.TrySetResult();
            return ValueTask.CompletedTask;
        }
    }
}
