using System.Globalization;
using System.Text;
using System.Text.Json;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>A client of the API of another JetStream. Any thread.</summary>
/// <param name="connection">Carries requests and answers.</param>
/// <param name="prefix">Stands in for <c>$JS.API</c>.</param>
/// <param name="inboxes">The prefix of the subjects for answers.</param>
/// <param name="time">The clock for timeouts.</param>
internal sealed class RemoteApi(IRemoteConnection connection, string prefix, string inboxes, TimeProvider time) : IAsyncDisposable
{
    /// <summary>A connection whose round trip is always long looks busy for ever.</summary>
    private const int MaxBusyWaits = 12;

    /// <summary>A clustered nats-server takes four seconds to find that a stream of a list does not answer.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly string _inbox = $"{inboxes}.{NewName()}.";
    private readonly AwaitedReplies<string, ReceivedMessage> _waiting = new();
    private readonly Lock _gate = new();
    private Task<IAsyncDisposable>? _subscription;
    private long _count;

    public IRemoteConnection Connection => connection;

    public TimeProvider Time => time;

    /// <summary>Is asked after a timeout whether the answer may still be on its way, so that a large one is not requested twice; null for never.</summary>
    public Func<CancellationToken, Task<bool>>? IsBusyAsync { get; init; }

    public static string NewName() => Chance.SecretHex(16);

    /// <summary>Reads a configuration, without the fields that are unknown here.</summary>
    /// <exception cref="IOException">The JSON is no such configuration.</exception>
    public static T Read<T>(JsonElement config)
        where T : class, new() =>
        config.ValueKind == JsonValueKind.Object && ApiJson.TryRead<T>(Encoding.UTF8.GetBytes(config.GetRawText()), out var read)
            ? read
            : throw new IOException("the other side sent a configuration that cannot be read");

    /// <summary>Returns an answer that is no refusal.</summary>
    /// <exception cref="IOException">The answer is a refusal.</exception>
    public static T Require<T>(T answer)
        where T : RemoteAnswer => answer.Error is { } error ? throw new IOException($"{error.Description} ({error.ErrorCode})") : answer;

    /// <summary>A subject for deliveries, to which the user of the connection may subscribe.</summary>
    public string NewSubject() => $"{inboxes}.{NewName()}";

    /// <summary>Sends a request such as <c>STREAM.INFO.ORDERS</c>, and returns its answer, which may be a refusal.</summary>
    /// <exception cref="UnansweredException">There is no answer.</exception>
    /// <exception cref="IOException">The answer is not one of the API.</exception>
    public async Task<T> AskAsync<T>(string request, string body, CancellationToken end, params (string Name, string Value)[] headers)
        where T : RemoteAnswer, new()
    {
        await ListenAsync();
        var inbox = NextInbox();
        using var awaited = _waiting.Expect(inbox);
        try
        {
            var isSent = await connection.PublishAsync($"{prefix}.{request}", inbox, Encoding.UTF8.GetBytes(body), headers);
            var answer = isSent ? await AwaitAnswerAsync(awaited.Reply, end) : default;
            return !isSent || HeaderBlock.HasStatus(answer.Headers) ? throw new UnansweredException($"no responders on {Show(request)}")
                : ApiJson.TryRead<T>(answer.Payload, out var read) ? read
                : throw new IOException($"the answer on {Show(request)} is not one of JetStream");
        }
        catch (TimeoutException exception)
        {
            throw new UnansweredException($"no answer on {Show(request)} within {Timeout.TotalSeconds} seconds", exception);
        }
    }

    /// <summary>Sends a request whose answer does not matter.</summary>
    public Task TellAsync(string request) => connection.PublishAsync($"{prefix}.{request}", NextInbox(), []);

    /// <summary>Creates a consumer, or changes it. The subjects are those that nats-server uses, so that the same permissions do.</summary>
    public Task<RemoteConsumer> PutConsumerAsync(string stream, ConsumerConfig config, CancellationToken end)
    {
        var request = config.FilterSubject is { } filter ? $"CONSUMER.CREATE.{stream}.{config.GivenName}.{filter}"
            : config.DurableName is { } name ? $"CONSUMER.CREATE.{stream}.{name}"
            : $"CONSUMER.CREATE.{stream}";
        var body = $$"""{"stream_name":"{{JsonEncodedText.Encode(stream)}}","config":{{Encoding.UTF8.GetString(ApiJson.Write(config))}}}""";
        return AskAsync<RemoteConsumer>(request, body, end, config.Sourcing ? [("Nats-Required-Api-Level", "4")] : []);
    }

    public async ValueTask DisposeAsync()
    {
        if (_subscription is { IsCompletedSuccessfully: true } subscribed)
        {
            await (await subscribed).DisposeAsync();
        }
    }

    private async Task<ReceivedMessage> AwaitAnswerAsync(Task<ReceivedMessage> answer, CancellationToken end)
    {
        for (var waitCount = 0; ; waitCount++)
        {
            try
            {
                return await answer.WaitAsync(Timeout, time, end);
            }
            catch (TimeoutException) when (IsBusyAsync is { } isBusy && waitCount < MaxBusyWaits)
            {
                if (!await isBusy(end) && !answer.IsCompleted)
                {
                    throw;
                }
            }
        }
    }

    /// <summary>A subject without the name of a consumer, which changes with each try: the same trouble is logged once.</summary>
    private string Show(string request) => $"{prefix}.{string.Join('.', request.Split('.').Take(request.StartsWith('C') ? 3 : int.MaxValue))}";

    private string NextInbox() => _inbox + Interlocked.Increment(ref _count).ToString(CultureInfo.InvariantCulture);

    private Task<IAsyncDisposable> ListenAsync()
    {
        lock (_gate)
        {
            return _subscription ??= connection.SubscribeAsync(_inbox + "*", answer => _waiting.Answer(Encoding.UTF8.GetString(answer.Subject), answer));
        }
    }
}

/// <summary>A request to another JetStream found no responder, or got no answer in time.</summary>
public sealed class UnansweredException : IOException
{
    public UnansweredException()
    {
    }

    public UnansweredException(string message)
        : base(message)
    {
    }

    public UnansweredException(string message, Exception innerException)
        : base(message, innerException)
    {
    }
}
