using System.Text.Json;
using System.Text.Json.Serialization;

namespace Bayou.Import.RunningServer;

/// <summary>The monitoring pages of a running server of NATS Streaming.</summary>
public sealed partial class SourceMonitor : IDisposable
{
    private const int PageSize = 1024;

    private readonly HttpClient _http;

    /// <param name="server">The monitoring address, such as <c>http://host:8222</c>.</param>
    public SourceMonitor(Uri server) => _http = new HttpClient { BaseAddress = server, Timeout = TimeSpan.FromSeconds(5) };

    /// <summary>The names of all channels.</summary>
    /// <exception cref="SourceException">The page cannot be read.</exception>
    public Task<IReadOnlyList<string>> ListChannelsAsync(CancellationToken cancellation) => ReadAsync("channelsz?", static page => page.Names, cancellation);

    /// <summary>All channels with their subscriptions.</summary>
    /// <exception cref="SourceException">The page cannot be read.</exception>
    public Task<IReadOnlyList<MonitoredChannel>> ReadChannelsAsync(CancellationToken cancellation) =>
        ReadAsync("channelsz?subs=1&", static page => page.Channels, cancellation);

    /// <summary>The ids of all clients that are connected, as far as their heartbeats tell.</summary>
    /// <exception cref="SourceException">The page cannot be read.</exception>
    public async Task<IReadOnlyList<string>> ListClientsAsync(CancellationToken cancellation) =>
        [.. (await ReadAsync("clientsz?", static page => page.Clients, cancellation)).Select(static client => client.Id)];

    public void Dispose() => _http.Dispose();

    private async Task<IReadOnlyList<T>> ReadAsync<T>(string query, Func<Page, IReadOnlyList<T>> select, CancellationToken cancellation)
    {
        var all = new List<T>();
        Page page;
        do
        {
            page = await GetAsync($"/streaming/{query}offset={all.Count}&limit={PageSize}", cancellation);
            all.AddRange(select(page));
        }
        while (page.Count > 0 && all.Count < page.Total);
        return all;
    }

    private async Task<Page> GetAsync(string path, CancellationToken cancellation)
    {
        try
        {
            return await _http.GetFromJsonAsync(path, PageJson.Default.Page, cancellation) ?? new Page();
        }
        catch (Exception exception) when (exception is HttpRequestException or JsonException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new SourceException(
                $"The monitoring of the other server, {_http.BaseAddress!.GetLeftPart(UriPartial.Authority)}, cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>One monitoring page; which list is filled depends on the page.</summary>
    private sealed record Page
    {
        public int Count { get; init; }

        public int Total { get; init; }

        public IReadOnlyList<string> Names { get; init; } = [];

        public IReadOnlyList<MonitoredChannel> Channels { get; init; } = [];

        public IReadOnlyList<Client> Clients { get; init; } = [];
    }

    private sealed record Client
    {
        public string Id { get; init; } = "";
    }

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
    [JsonSerializable(typeof(Page))]
    private sealed partial class PageJson : JsonSerializerContext;
}

/// <summary>A channel as the monitoring of its server shows it.</summary>
public sealed record MonitoredChannel
{
    public required string Name { get; init; }

    public ulong FirstSeq { get; init; }

    public ulong LastSeq { get; init; }

    public ulong Bytes { get; init; }

    /// <summary>Number of messages that the channel holds now.</summary>
    public long Msgs { get; init; }

    public IReadOnlyList<MonitoredSubscription> Subscriptions { get; init; } = [];
}

/// <summary>A subscription as the monitoring of its server shows it.</summary>
public sealed record MonitoredSubscription
{
    public required string ClientId { get; init; }

    public string Inbox { get; init; } = "";

    /// <summary>The durable name of a subscription outside a queue group.</summary>
    public string DurableName { get; init; } = "";

    /// <summary>Name of the queue group; <c>durable:group</c> for a durable group.</summary>
    public string QueueName { get; init; } = "";

    public bool IsDurable { get; init; }

    public bool IsOffline { get; init; }

    public int MaxInflight { get; init; }

    public int AckWait { get; init; }

    public ulong LastSent { get; init; }

    public int PendingCount { get; init; }
}
