using System.Text;
using System.Text.Json;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>The server runs in this process, where a test can hold back the answer of a grain.</summary>
public sealed class DeletedRestoreTests
{
    private Func<Task>? _onOpened;

    [Fact]
    public async Task StreamThatIsDeletedBeforeTheAnswer_IsSaidToBe()
    {
        using var directory = new TemporaryDirectory();
        using var limit = new CancellationTokenSource(Timeouts.Long);
        var loaded = Loading.LoadText("listen: '127.0.0.1:-1', jetstream: on", "-dir", directory.Path);
        var insight = new ServerFeature("Test", AddToSilo: (silo, _, _) => silo.AddOutgoingGrainCallFilter(HoldAsync));
        await using var server = new BayouServer(Loading.Valid(loaded), loaded, NullLoggerFactory.Instance, [insight]);
        await server.StartAsync(TestContext.Current.CancellationToken);
        await using var client = await NatsConnection.ConnectAsync(server.Url.Port);
        await AskAsync("$JS.API.STREAM.CREATE.S", """{"name":"S"}""");
        var (receiver, chunks) = (client.Subscribe("backup"), new List<byte[]>());
        var backup = await AskAsync("$JS.API.STREAM.SNAPSHOT.S", """{"deliver_subject":"backup"}""");
        while (await receiver.NextAsync() is { Payload.Length: > 0 } chunk)
        {
            chunks.Add(chunk.Payload);
        }

        await DeleteAsync();
        var request = JsonSerializer.Serialize(new { config = backup.GetProperty("config"), state = backup.GetProperty("state") });
        var target = (await AskAsync("$JS.API.STREAM.RESTORE.S", request)).GetProperty("deliver_subject").GetString()!;
        foreach (var chunk in chunks)
        {
            await client.RequestAsync(target, chunk);
        }

        _onOpened = DeleteAsync;
        var answer = await AskAsync(target, "");

        Assert.Contains("the stream was deleted meanwhile", answer.ToString(), StringComparison.Ordinal);
        await server.StopAsync(TestContext.Current.CancellationToken);

        async Task DeleteAsync()
        {
            // Until the gateway knows it too.
            await AskAsync("$JS.API.STREAM.DELETE.S", "");
            while (!(await AskAsync("$JS.API.STREAM.INFO.S", "")).TryGetProperty("error", out _))
            {
                await Task.Delay(20, limit.Token);
            }
        }

        async Task<JsonElement> AskAsync(string subject, string body) =>
            JsonElement.Parse((await client.RequestAsync(subject, Encoding.UTF8.GetBytes(body))).Payload);
    }

    private async Task HoldAsync(IOutgoingGrainCallContext call)
    {
        await call.Invoke();
        if (call.Result is StreamChange { Outcome: StreamOutcome.Done, Stream.Phase: not StreamPhase.Restoring }
            && call.MethodName == nameof(IStreamsGrain.UpdateAsync) && Interlocked.Exchange(ref _onOpened, null) is { } act)
        {
            await act();
        }
    }
}
