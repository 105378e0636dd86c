using System.Net;
using System.Text.Json;
using Bayou.Gateway.Pages.Administration;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary>Calls the <see cref="Operations"/> of a server. Throws <see cref="HttpRequestException"/> if none answers, or one that is not Bayou.</summary>
/// <param name="connection">The way to the server, which the client disposes of.</param>
/// <param name="timeout">How long to wait for an answer; null for the usual time.</param>
/// <param name="time">Measures the timeout.</param>
internal sealed class AdminClient(IAdminConnection connection, TimeSpan? timeout, TimeProvider time) : IDisposable
{
    public static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(15);

    /// <inheritdoc cref="IAdminConnection.Address"/>
    public string Address => connection.Address;

    /// <inheritdoc cref="IAdminConnection.MaxRequestBytes"/>
    public int? MaxRequestBytes => connection.MaxRequestBytes;

    /// <summary>Measures the pauses between repeated requests.</summary>
    public TimeProvider Time => time;

    /// <summary>Reads a page, or runs an action.</summary>
    public Task<AdminAnswer> AskAsync<TRequest>(Operation<TRequest> operation, TRequest request, CancellationToken cancellation)
        where TRequest : class => AskAsync(operation, request, usualTimeout: null, cancellation);

    /// <summary>The same for an action that takes longer than others. A timeout that the user has named still holds.</summary>
    public Task<AdminAnswer> AskAsync<TRequest>(Operation<TRequest> operation, TRequest request, TimeSpan? usualTimeout, CancellationToken cancellation)
        where TRequest : class => LimitAsync(
            async limit =>
            {
                var (status, body) = await connection.SendAsync(operation, operation.Write(request), limit);
                return await ReadAsync(status, body, limit);
            },
            timeout ?? usualTimeout ?? UsualTimeout,
            cancellation);

    /// <summary>Returns either a stream of the download or the server's refusal. The timeout ends when the download begins.</summary>
    public Task<(Stream? File, AdminAnswer? Refusal)> DownloadAsync<TRequest>(Operation<TRequest> operation, TRequest request, CancellationToken cancellation)
        where TRequest : class => DownloadAsync(operation, request, usualTimeout: null, cancellation);

    /// <summary>The same for an operation that takes longer than others. A timeout that the user has named still holds.</summary>
    public Task<(Stream? File, AdminAnswer? Refusal)> DownloadAsync<TRequest>(
        Operation<TRequest> operation, TRequest request, TimeSpan? usualTimeout, CancellationToken cancellation)
        where TRequest : class => LimitAsync<(Stream?, AdminAnswer?)>(
            async limit =>
            {
                var (status, body) = await connection.SendAsync(operation, operation.Write(request), limit);
                return status == HttpStatusCode.OK ? (body, null) : (null, await ReadAsync(status, body, limit));
            },
            timeout ?? usualTimeout ?? UsualTimeout,
            cancellation);

    public void Dispose() => connection.Dispose();

    private static async Task<AdminAnswer> ReadAsync(HttpStatusCode status, Stream body, CancellationToken cancellation)
    {
        try
        {
            using var reader = new StreamReader(body);
            var text = await reader.ReadToEndAsync(cancellation);
            return new AdminAnswer(status, text, JsonElement.Parse(text));
        }
        catch (IOException exception)
        {
            throw new HttpRequestException("The answer broke off.", exception);
        }
        catch (JsonException exception) when (status >= HttpStatusCode.InternalServerError)
        {
            throw new HttpRequestException($"The server, or a proxy before it, has failed with status {(int)status}. Its log may say why.", exception);
        }
        catch (JsonException exception)
        {
            throw new HttpRequestException(
                "This address has no such page. It may be an older version, not Bayou, or a gateway, which takes commands at its client port.", exception);
        }
    }

    private async Task<T> LimitAsync<T>(Func<CancellationToken, Task<T>> ask, TimeSpan longest, CancellationToken cancellation)
    {
        using var expiry = new CancellationTokenSource(longest, time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, expiry.Token);
        try
        {
            return await ask(limit.Token);
        }
        catch (OperationCanceledException exception) when (!cancellation.IsCancellationRequested)
        {
            throw new HttpRequestException($"No answer within {longest.TotalSeconds} seconds. {connection.AdviceOnSilence}".TrimEnd(), exception);
        }
    }
}

/// <summary>Answer of a server.</summary>
internal sealed record AdminAnswer(HttpStatusCode Status, string Text, JsonElement Content)
{
    public bool IsSuccess => (int)Status is >= 200 and < 300;

    public int ExitCode => IsSuccess ? AdminExitCode.Done
        : Status == HttpStatusCode.ServiceUnavailable ? AdminExitCode.Unavailable
        : AdminExitCode.Refused;
}

/// <summary>Ends a command whose request the server has answered with an error.</summary>
internal sealed class ErrorAnswerException(AdminAnswer answer) : Exception(answer.Text)
{
    public AdminAnswer Answer => answer;
}
