using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;

namespace Bayou.ClusterTests.SuperClusters;

/// <summary>Requests of NATS.Net to regions that may be away.</summary>
internal static class Traffic
{
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    public static NatsConnection Connect(string urls, string? user = null) => new(new NatsOpts
    {
        Url = urls,
        AuthOpts = new NatsAuthOpts { Username = user, Password = user },
        ReconnectWaitMin = Pause,
        ReconnectWaitMax = 10 * Pause,
        ConnectTimeout = TimeSpan.FromSeconds(10),
    });

    /// <summary>Whether an exception only says that a request was refused or not answered.</summary>
    public static bool IsFailure(Exception exception) => exception is NatsException or NatsJSException or TimeoutException or OperationCanceledException;

    /// <summary>Sends a request such as <c>STREAM.INFO.ORDERS</c>, and returns its answer, which may be an error.</summary>
    public static async Task<JsonElement> TryAskAsync(this NatsConnection client, string request, string body = "") =>
        JsonElement.Parse((await client.RequestAsync<string, string>($"$JS.API.{request}", body)).Data!);

    /// <exception cref="NatsException">The answer is an error, or there is none.</exception>
    public static async Task<JsonElement> AskAsync(this NatsConnection client, string request, string body = "") =>
        await client.TryAskAsync(request, body) is var answer && answer.TryGetProperty("error", out var error)
            ? throw new NatsException($"{request}: {error}")
            : answer;

    /// <summary>Tries until a condition holds. A request that fails counts as a try.</summary>
    public static async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        var (begun, last) = (Stopwatch.GetTimestamp(), (Exception?)null);
        while (Stopwatch.GetElapsedTime(begun) < Timeouts.Long / 2)
        {
            try
            {
                if (await holds())
                {
                    return;
                }
            }
            catch (Exception exception) when (IsFailure(exception))
            {
                last = exception;
            }

            await Task.Delay(Pause);
        }

        throw new InvalidOperationException($"Waited in vain for {what}.", last);
    }

    /// <summary>Changes the placement of a stream, and nothing else; returns the answer.</summary>
    public static async Task<JsonElement> PlaceAsync(this NatsConnection client, string stream, string placement)
    {
        var config = JsonObject.Create((await client.AskAsync($"STREAM.INFO.{stream}")).GetProperty("config"))!;
        config["placement"] = JsonNode.Parse(placement);
        return await client.TryAskAsync($"STREAM.UPDATE.{stream}", config.ToJsonString());
    }

    /// <summary>Waits until a client finds a stream in a cluster, and not moving.</summary>
    public static Task WaitForHomeAsync(this NatsConnection client, string stream, string home) => UntilAsync($"{stream} in {home}", async () =>
        await client.AskAsync($"STREAM.INFO.{stream}") is var info && !info.TryGetProperty("move", out _)
        && info.GetProperty("cluster").GetProperty("name").GetString() == home);
}
