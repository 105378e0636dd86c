using System.Text.Json;
using Bayou.Workloads.Stages;
using Bayou.Worlds.Processes;
using Xunit;

namespace Bayou.Worlds.Tests.Processes;

[Collection(nameof(ProcessStage))]
public sealed class ProcessStageTests
{
    [Fact]
    public Task Timers_call_back_on_the_thread_of_the_world() => RunAsync(async stage =>
    {
        var ticked = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var thread = Environment.CurrentManagedThreadId;
        await using var timer = stage.Time.CreateTimer(
            _ => ticked.SetResult(Environment.CurrentManagedThreadId), state: null, TimeSpan.FromMilliseconds(1), Timeout.InfiniteTimeSpan);

        Assert.Equal((thread, thread), (await ticked.Task, Environment.CurrentManagedThreadId));
    });

    [Fact]
    public Task Exception_of_a_callback_ends_the_run() => Assert.ThrowsAsync<FormatException>(static () => RunAsync(static async stage =>
    {
        await using var timer = stage.Time.CreateTimer(static _ => throw new FormatException(), state: null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        await new TaskCompletionSource().Task;
    }));

    [Fact]
    public void Error_is_logged_together_with_its_stack()
    {
        List<string> logged = [];
        using (var log = new LogEntries(new WorldClock(new Unattended()), logged.Add))
        {
            log.Add("[7] 2026/01/02 03:04:05.000006 [ERR] Broken [badly]");
            log.Add("   at Bayou.Part.Run()");
            log.Add("[7] [INF] Next");
        }

        Assert.Equal(["[ERR] Broken [badly]\n   at Bayou.Part.Run()", "[INF] Next"], logged);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public Task Server_takes_signals_while_it_starts_and_while_it_is_paused() => RunAsync(static async stage =>
    {
        var machine = AddMachine(stage);
        var (ready, reloaded) = (Signal(), Signal());
        machine.Died = static reason => Assert.Fail(reason);
        machine.Logged = line => _ = line == "[INF] Server is ready"
            ? ready.TrySetResult()
            : line.StartsWith("[INF] Reloaded", StringComparison.Ordinal) && reloaded.TrySetResult();
        machine.Start();
        machine.SetPaused(isPaused: true);
        await machine.StopAsync();
        Assert.False(machine.IsRunning);
        await Assert.ThrowsAsync<IOException>(() => stage.ConnectAsync(machine, Port.Clients, CancellationToken.None));

        machine.Start();
        machine.Reload();
        await Task.WhenAll(ready.Task, reloaded.Task);
        using var client = new StreamReader((await stage.ConnectAsync(machine, Port.Clients, CancellationToken.None)).Bytes);
        Assert.StartsWith("INFO ", await client.ReadLineAsync(), StringComparison.Ordinal);

        machine.SetPaused(isPaused: true);
        await machine.StopAsync();
        Assert.False(machine.IsRunning);
    });

    [Fact]
    [Trait("Stage", "extended")]
    public Task Server_that_ends_by_itself_and_a_command_that_is_killed_say_so() => RunAsync(static async stage =>
    {
        var machine = AddMachine(stage);
        var died = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        machine.Died = died.SetResult;
        machine.Configuration += "no_such_setting: 1\n";
        machine.Start();

        Assert.Contains("no_such_setting", await died.Task, StringComparison.Ordinal);
        Assert.False(machine.IsRunning);
        Assert.Contains("no_such_setting", (await machine.RunHereAsync(["-t"], CancellationToken.None)).Errors, StringComparison.Ordinal);
        Assert.Equal(CommandResult.Killed, (await stage.RunAsync(["version"], new CancellationToken(canceled: true))).ExitCode);
    });

    [Theory]
    [InlineData("trap : HUP USR2; trap 'exit 3' TERM", true)]
    [InlineData("trap : HUP USR2; trap 'exit 0' TERM", false)]
    [InlineData("trap 'exit 143' TERM", false)] // The runtime, before the server has its handlers.
    public Task Exit_code_of_a_stop_counts_once_the_server_has_its_handlers(string handlers, bool isReported) => RunAsync(async stage =>
    {
        var machine = (ProcessMachine)AddMachine(stage);
        var (ready, ends) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new List<string>());
        (machine.Logged, machine.Died) = (_ => ready.TrySetResult(), ends.Add);
        machine.Wrapper = ["sh", "-c", $"{handlers}; echo \"[$$] [INF] Ready\"; while :; do sleep 0.05; done"];
        machine.Start();
        await ready.Task;
        await machine.StopAsync();

        // The report is in the queue of the thread by now.
        await Task.Yield();
        Assert.Equal(isReported ? ["[INF] Ready\nThe exit code is 3."] : [], ends);
    });

    /// <summary>A shell stands for the server. At a reload it opens a file of its store twice, and one that it deletes.</summary>
    [Fact]
    public Task Footprint_shows_the_files_that_a_process_leaks() => RunAsync(static async stage =>
    {
        const string Leak = "exec 5>store/kept 6<store/kept 7>store/gone; rm store/gone; echo 1234 >&5";
        var machine = (ProcessMachine)AddMachine(stage);
        var (ready, leaked) = (Signal(), Signal());
        machine.Logged = line => _ = ready.TrySetResult() || leaked.TrySetResult();
        machine.Wrapper = ["sh", "-c", $"trap '{Leak}; echo \"[$$] [INF] Leaked\"' HUP; echo \"[$$] [INF] Ready\"; while :; do sleep 0.05; done"];
        machine.Start();
        await ready.Task;
        var first = machine.ReadFootprint()!;
        machine.Reload();
        await leaked.Task;
        var last = machine.ReadFootprint()!;
        await machine.KillAsync();

        Assert.Equal((first.Start, first.Files + 2, 1, 5), (last.Start, last.Files, last.StoreFiles, last.StoreBytes));
        Assert.InRange(last.OwnBytes, 1, last.ResidentBytes);
        Assert.Null(machine.ReadFootprint());
    });

    private static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static IMachine AddMachine(IStage stage)
    {
        var machine = stage.AddMachine("one");
        machine.Configuration = $"listen: {machine.Address}:{machine.NumberOf(Port.Clients)}\n"
            + $"jetstream {{ store_dir: {JsonSerializer.Serialize(machine.StoreDirectory)} }}\n";
        return machine;
    }

    private static async Task RunAsync(Func<IStage, Task> world)
    {
        await using var stage = new ProcessStage();
        await stage.RunAsync(async _ =>
        {
            await world(stage).WaitAsync(TestKit.Timeouts.Long, stage.Time);
            return true;
        });
    }

    /// <summary>A thread that never runs what it is given, so that no timer ends an entry early.</summary>
    private sealed class Unattended : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state)
        {
        }
    }
}
