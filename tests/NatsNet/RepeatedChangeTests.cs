using System.Collections.Concurrent;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>A gateway repeats a change of a session that has failed half way. The grain has it in memory by then, and must store it all the same.</summary>
public sealed class RepeatedChangeTests
{
    private static readonly ConnectRequest Hello =
        new() { HeartbeatInbox = "beats", ConnId = new ConnId("0a"), Protocol = 1, PingInterval = 5, PingMaxOut = 3 };

    private readonly FailingStorage _storage = new();

    /// <summary>Without its connID, any other gateway would answer the client's next ping by ending it.</summary>
    [Theory]
    [InlineData("connid")]
    [InlineData("session")]
    public async Task A_repeated_connect_stores_what_the_first_could_not(string failing)
    {
        await using var server = await StartAsync();
        var client = server.Grains.GetGrain<IClientGrain>("c");

        await RepeatAsync(failing, () => client.ConnectAsync(Hello));
    }

    /// <summary>A wildcard subscription is written before it joins its channels, and afterwards.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_repeated_subscription_or_its_end_stores_what_the_first_could_not(int goodWrites)
    {
        await using var server = await StartAsync();
        var client = server.Grains.GetGrain<IClientGrain>("c");
        var session = (await client.ConnectAsync(Hello)).Session;
        var request = new SubscribeRequest
        {
            Client = new ClientId("c"),
            Session = session,
            Inbox = "inbox",
            MaxInFlight = 1,
            AckWait = TimeSpan.FromMinutes(1),
            AckSecret = 3,
        };

        await RepeatAsync("session", () => client.AddChannelAsync(session, new ChannelName("songs")));
        await RepeatAsync("session", () => client.SubscribeAsync("songs.*", request), goodWrites);
        var closing = new UnsubscribeRequest { Client = request.Client, Inbox = request.Inbox, Remove = true };
        await RepeatAsync("session", async () => Assert.Null(await client.UnsubscribeAsync(closing)));
    }

    /// <summary>The gateways have dropped it, and its client may have been told so.</summary>
    [Fact]
    public async Task A_session_whose_end_was_not_stored_stays_ended_and_a_heartbeat_removes_it()
    {
        await using var server = await StartAsync("-hbi", "500ms", "-hbf", "1000000");
        var client = await FailToCloseAsync(server);
        Assert.Null(await client.FindAsync());

        _storage.Failing = null;
        await _storage.SessionCleared.Task.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task A_connect_after_an_end_that_was_not_stored_opens_a_new_session()
    {
        await using var server = await StartAsync();
        var client = await FailToCloseAsync(server);

        _storage.Failing = null;
        await client.ConnectAsync(Hello);
        Assert.True(_storage.SessionCleared.Task.IsCompleted);
        Assert.NotNull(await client.FindAsync());
    }

    [Fact]
    public async Task A_session_whose_end_was_not_stored_takes_no_subscription()
    {
        await using var server = await StartAsync();
        var client = server.Grains.GetGrain<IClientGrain>("c");
        var session = (await client.ConnectAsync(Hello)).Session;
        await FailToCloseAsync(server);

        _storage.Failing = null;
        Assert.False(await client.AddChannelAsync(session, new ChannelName("songs")));
    }

    /// <summary>An earlier try was stored although it seemed to fail. Its client is gone, and the channels have yet to hear of the end.</summary>
    [Fact]
    public async Task A_session_whose_end_meets_a_newer_state_is_read_again_without_a_call()
    {
        await using var server = await StartAsync();
        _storage.Failure = new InconsistentStateException();
        var client = server.Grains.GetGrain<IClientGrain>("c");
        await client.ConnectAsync(Hello);
        _storage.Failing = "session";

        await Assert.ThrowsAsync<InconsistentStateException>(() => client.CloseAsync(expected: null));
        await Eventually.HoldsAsync(() => Task.FromResult(_storage.Read.Count(static name => name == "session") == 2));
    }

    private async Task<IClientGrain> FailToCloseAsync(GrainServer server)
    {
        var client = server.Grains.GetGrain<IClientGrain>("c");
        await client.ConnectAsync(Hello);
        _storage.Failing = "session";
        await Assert.ThrowsAsync<OrleansException>(() => client.CloseAsync(expected: null));
        return client;
    }

    private Task<GrainServer> StartAsync(params string[] arguments) =>
        GrainServer.StartAsync(services => services.AddKeyedSingleton<IGrainStorage>("sessions", _storage), arguments);

    private async Task RepeatAsync(string failing, Func<Task> change, int goodWrites = 0)
    {
        (_storage.Failing, _storage.GoodWrites) = (failing, goodWrites);
        await Assert.ThrowsAsync<OrleansException>(change);
        _storage.Written.Clear();
        _storage.Failing = null;

        await change();

        Assert.Contains(failing, _storage.Written);
    }

    private sealed class FailingStorage : IGrainStorage
    {
        /// <summary>The name of the state that cannot be written.</summary>
        public string? Failing { get; set; }

        /// <summary>The writes of that state that succeed first.</summary>
        public int GoodWrites { get; set; }

        public Exception Failure { get; set; } = new TimeoutException();

        public ConcurrentQueue<string> Read { get; } = new();

        public ConcurrentQueue<string> Written { get; } = new();

        public TaskCompletionSource SessionCleared { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            Read.Enqueue(stateName);
            grainState.State = Activator.CreateInstance<T>();
            return Task.CompletedTask;
        }

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            if (stateName == Failing)
            {
                return Task.FromException(Failure);
            }

            grainState.State = Activator.CreateInstance<T>();
            if (stateName == "session")
            {
                SessionCleared.TrySetResult();
            }

            return Task.CompletedTask;
        }

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            if (stateName == Failing && GoodWrites-- <= 0)
            {
                return Task.FromException(Failure);
            }

            Written.Enqueue(stateName);
            return Task.CompletedTask;
        }
    }
}
