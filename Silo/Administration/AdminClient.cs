using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Bayou.Silo.Commands;
using NATS.Client.Core;

namespace Bayou.Silo.Administration;

/// <summary>Client of a server's pages and actions. Throws <see cref="HttpRequestException"/> if no server answers, or one that is not Bayou.</summary>
internal sealed class AdminClient : IDisposable
{
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(15);

    private readonly HttpClient _http;
    private readonly TimeSpan _timeout;

    /// <summary>Said after a timeout: a nats-server with JetStream takes these requests, and answers none.</summary>
    private readonly string _advice = "";

    /// <param name="server">The server's address, with <c>user:password@</c> before the host if it requires a login.</param>
    /// <param name="timeout">How long to wait for an answer; null for the usual time.</param>
    /// <param name="outside">Has the time and the network.</param>
    public AdminClient(Uri server, TimeSpan? timeout, CommandEnvironment outside)
        : this(outside.CreateHttpHandler(), new UriBuilder(server) { UserName = "", Password = "" }.Uri, timeout, outside.Time)
    {
        if (server.UserInfo.Length > 0)
        {
            var login = Uri.UnescapeDataString(server.UserInfo);
            _http.DefaultRequestHeaders.Authorization = login.Contains(':', StringComparison.Ordinal)
                ? new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)))
                : new AuthenticationHeaderValue("Bearer", login);
        }
    }

    /// <summary>A client that goes through the client port.</summary>
    public AdminClient(NatsOpts server, TimeSpan? timeout, TimeProvider time)
        : this(new ClientPortHandler(server), new Uri("http://client-port"), timeout, time)
    {
        Address = server.Url;
        _advice = $" {ClientPortHandler.BehindNats}";
    }

    private AdminClient(HttpMessageHandler handler, Uri address, TimeSpan? timeout, TimeProvider time)
    {
        // The client's own timeout would go by the system's clock.
        _http = new HttpClient(handler) { BaseAddress = address, Timeout = Timeout.InfiniteTimeSpan };
        (_timeout, Time, Address) = (timeout ?? TimeLimit, time, address.ToString());
    }

    /// <summary>The server's address, without a login.</summary>
    public string Address { get; }

    /// <summary>Measures the timeout, and the pauses between repeated requests.</summary>
    public TimeProvider Time { get; }

    public Task<AdminAnswer> ClusterAsync(CancellationToken cancellation) => GetAsync("cluster", cancellation);

    /// <param name="page">Path below <c>/bayou</c>, with its query.</param>
    /// <param name="cancellation">Cancels the request.</param>
    public Task<AdminAnswer> GetAsync(string page, CancellationToken cancellation) =>
        SendAsync(LimitAsync(limit => _http.GetAsync($"/bayou/{page}", limit), cancellation), cancellation);

    /// <summary>Reads a page with a query. Parameters without a value are not sent.</summary>
    public Task<AdminAnswer> GetAsync(string page, IReadOnlyDictionary<string, object?> query, CancellationToken cancellation) => GetAsync(
        $"{page}?" + string.Join('&', query.Where(static parameter => parameter.Value is not null).Select(static parameter =>
            $"{parameter.Key}={Uri.EscapeDataString(TextOf(parameter.Value!))}")),
        cancellation);

    /// <summary>Posts an action, by its path below <c>/bayou</c>. Null properties are not sent.</summary>
    public Task<AdminAnswer> ActAsync(string action, IReadOnlyDictionary<string, object?> request, CancellationToken cancellation)
    {
        var given = request.Where(property => property.Value is not null).ToDictionary();
        return SendAsync(LimitAsync(limit => _http.PostAsJsonAsync($"/bayou/{action}", given, limit), cancellation), cancellation);
    }

    /// <summary>Requests a file, by its path below <c>/bayou</c>. Returns either a stream of the download or the server's refusal.</summary>
    public async Task<(Stream? File, AdminAnswer? Refusal)> DownloadAsync(string path, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/bayou/{path}");
        var sending = LimitAsync(limit => _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit), cancellation);
        await Task.WhenAny(sending);
        return sending is { IsCompletedSuccessfully: true, Result.IsSuccessStatusCode: true }
            ? (await sending.Result.Content.ReadAsStreamAsync(cancellation), null)
            : (null, await SendAsync(sending, cancellation));
    }

    public void Dispose() => _http.Dispose();

    private static string TextOf(object value) => FormattableString.Invariant(value is DateTimeOffset time ? $"{time:O}" : (FormattableString)$"{value}");

    private async Task<HttpResponseMessage> LimitAsync(Func<CancellationToken, Task<HttpResponseMessage>> send, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(_timeout, Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        return await send(limit.Token);
    }

    private async Task<AdminAnswer> SendAsync(Task<HttpResponseMessage> sending, CancellationToken cancellation)
    {
        try
        {
            using var response = await sending;
            var text = await response.Content.ReadAsStringAsync(cancellation);
            return new AdminAnswer(response.StatusCode, text, JsonElement.Parse(text));
        }
        catch (JsonException exception)
        {
            throw new HttpRequestException(
                "This address has no such page. It may be an older version, not Bayou, or a gateway, which takes commands at its client port.", exception);
        }
        catch (TaskCanceledException exception) when (!cancellation.IsCancellationRequested)
        {
            throw new HttpRequestException($"No answer within {_timeout.TotalSeconds} seconds.{_advice}", exception);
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
