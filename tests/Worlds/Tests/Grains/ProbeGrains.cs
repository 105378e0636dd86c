using Orleans.Concurrency;

namespace Bayou.Worlds.Tests.Grains;

/// <summary>Methods with each of Orleans' rules for turns.</summary>
[Alias("Probe")]
internal interface IProbe : IGrainWithStringKey
{
    [Alias("Work")]
    Task WorkAsync(string name, TimeSpan duration);

    [AlwaysInterleave, Alias("Interleave")]
    Task InterleaveAsync(string name, TimeSpan duration);

    [ReadOnly, Alias("Read")]
    Task ReadAsync(string name, TimeSpan duration);

    [OneWay, Alias("Tell")]
    Task TellAsync(string name, TimeSpan duration);

    [ResponseTimeout("00:00:02"), Alias("Hurry")]
    Task HurryAsync(string name, TimeSpan duration);

    /// <summary>The name of the silo.</summary>
    [Alias("Locate")]
    Task<string> LocateAsync();
}

[Alias("PlainProbe")]
internal interface IPlainProbe : IProbe
{
    [Alias("Echo")]
    Task<Parcel> EchoAsync(Parcel parcel);

    [Alias("Fail")]
    Task FailAsync();

    [Alias("Context")]
    Task<object?> ReadContextAsync(string key);

    [Alias("Move")]
    Task MoveAsync(SiloAddress to);

    [Alias("End")]
    Task EndAsync();

    [Alias("Stay")]
    Task StayAsync(TimeSpan duration);

    [Alias("Tick")]
    Task TickAsync(TimeSpan period, bool keepsAlive);

    [Alias("Notify")]
    Task<string> NotifyAsync(IProbeObserver observer);
}

[Alias("ReentrantProbe")]
internal interface IReentrantProbe : IProbe;

[Alias("WorkerProbe")]
internal interface IWorkerProbe : IProbe;

[Alias("Counter")]
internal interface ICounter : IGrainWithStringKey
{
    [Alias("Add")]
    Task<int> AddAsync();
}

[Alias("ProbeObserver")]
internal interface IProbeObserver : IGrainObserver
{
    [AlwaysInterleave, Alias("Hear")]
    Task<string> HearAsync();
}

[GenerateSerializer, Alias("Parcel")]
internal sealed record Parcel([property: Id(0)] List<int> Numbers, [property: Id(1)] Bayou.Grains.Interfaces.Messages.BatchBytes Bytes);

[GenerateSerializer, Alias("Count")]
internal sealed class Count
{
    [Id(0)] public int Value { get; set; }
}

/// <summary>Writes what it does into the story of its test.</summary>
internal abstract class Probe(List<string> story, TimeProvider time, ILocalSiloDetails silo) : Grain, IProbe
{
    public override Task OnActivateAsync(CancellationToken cancellationToken) => NoteAsync($"up on {silo.Name}");

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) => NoteAsync($"down on {silo.Name}");

    public async Task WorkAsync(string name, TimeSpan duration)
    {
        var scheduler = TaskScheduler.Current;
        story.Add($"+{name}");
        await Task.Delay(duration, time);
        story.Add(scheduler == TaskScheduler.Current && scheduler != TaskScheduler.Default ? $"-{name}" : $"{name} has left its scheduler");
    }

    public Task InterleaveAsync(string name, TimeSpan duration) => WorkAsync(name, duration);

    public Task ReadAsync(string name, TimeSpan duration) => WorkAsync(name, duration);

    public Task TellAsync(string name, TimeSpan duration) => WorkAsync(name, duration);

    public Task HurryAsync(string name, TimeSpan duration) => WorkAsync(name, duration);

    public Task<string> LocateAsync() => Task.FromResult(silo.Name);

    protected Task NoteAsync(string line)
    {
        story.Add(line);
        return Task.CompletedTask;
    }
}

internal sealed class PlainProbe(List<string> story, TimeProvider time, ILocalSiloDetails silo) : Probe(story, time, silo), IPlainProbe
{
    public Task<Parcel> EchoAsync(Parcel parcel)
    {
        parcel.Numbers.Add(0);
        return Task.FromResult(parcel);
    }

    public Task FailAsync() => throw Bayou.Grains.Interfaces.LeaderMovedException.Absent();

    public Task<object?> ReadContextAsync(string key) => Task.FromResult(RequestContext.Get(key));

    public Task MoveAsync(SiloAddress to)
    {
        RequestContext.Set(Orleans.Runtime.Placement.IPlacementDirector.PlacementHintKey, to);
        MigrateOnIdle();
        return Task.CompletedTask;
    }

    public Task EndAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task StayAsync(TimeSpan duration)
    {
        DelayDeactivation(duration);
        return Task.CompletedTask;
    }

    public Task TickAsync(TimeSpan period, bool keepsAlive)
    {
        this.RegisterGrainTimer(() => NoteAsync("tick"), new GrainTimerCreationOptions(period, period) { KeepAlive = keepsAlive });
        return Task.CompletedTask;
    }

    public Task<string> NotifyAsync(IProbeObserver observer) => observer.HearAsync();
}

[Reentrant]
internal sealed class ReentrantProbe(List<string> story, TimeProvider time, ILocalSiloDetails silo) : Probe(story, time, silo), IReentrantProbe;

[StatelessWorker(2)]
internal sealed class WorkerProbe(List<string> story, TimeProvider time, ILocalSiloDetails silo) : Probe(story, time, silo), IWorkerProbe;

internal sealed class Counter([PersistentState("count", "rows")] IPersistentState<Count> count) : Grain, ICounter
{
    public async Task<int> AddAsync()
    {
        count.State.Value++;
        await count.WriteStateAsync();
        return count.State.Value;
    }
}
