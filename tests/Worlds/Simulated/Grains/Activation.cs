using Microsoft.Extensions.Logging;
using Orleans.Storage;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>
/// One life of a grain on a silo: it registers, reads its state, runs turns, and ends or moves once no turn runs. Calls that wait at its end are forwarded, or
/// fail if it could not be activated.
/// </summary>
internal sealed class Activation : IGrainContext
{
    private readonly GrainClass _class;
    private readonly Turns _turns;
    private readonly ActivationScheduler _scheduler;
    private readonly StagedLifecycle _lifecycle = new();
    private readonly TaskCompletionSource _deactivated = new();
    private IGrainBase? _grain;
    private DeactivationReason? _reason;
    private Dictionary<string, object>? _migration;
    private SimulatedSilo? _successor;
    private TimeSpan _used;
    private TimeSpan _keptUntil;
    private bool _isActivated;
    private bool _isPumpQueued;

    /// <summary>True while it is being activated, and from the beginning of its end.</summary>
    private bool _isClosedToTurns = true;

    public Activation(SimulatedSilo silo, GrainId id, GrainClass type, Activation? previous)
    {
        (Silo, GrainId, _class, _used) = (silo, id, type, silo.Now);
        _turns = new Turns(type.IsReentrant);
        _scheduler = new ActivationScheduler(silo, this);
        _scheduler.QueueAction(() => silo.Watch(ActivateAsync(previous)));
    }

    public SimulatedSilo Silo { get; }

    public GrainId GrainId { get; }

    public List<GrainTimer> Timers { get; } = [];

    public int Load => _turns.Count;

    public bool IsInDirectory => _class.Workers == 0;

    public object? GrainInstance => _grain;

    public IServiceProvider ActivationServices => Silo.Services;

    public IGrainLifecycle ObservableLifecycle => _lifecycle;

    public IWorkItemScheduler Scheduler => _scheduler;

    public Task Deactivated => _deactivated.Task;

    public GrainReference GrainReference =>
        Silo.References.Create(GrainId, OrleansParts.InterfaceOf(_class.Type.GetInterfaces().First(OrleansParts.IsGrainInterface)));

    public ActivationId ActivationId => ActivationId.GetDeterministic(GrainId);

    public GrainAddress Address => new() { GrainId = GrainId, ActivationId = ActivationId, SiloAddress = Silo.Address };

    public void Receive(GrainCall call) => Enqueue(new Turn(call.Options, KeepsAlive: true, () => InvokeAsync(call), call));

    public void Enqueue(Turn turn)
    {
        _turns.Add(turn);
        Signal();
    }

    public bool IsIdleFor(TimeSpan age) => !_class.IsKeptAlive && !_isClosedToTurns && Load == 0 && Silo.Now - _used >= age && Silo.Now >= _keptUntil;

    public void DelayDeactivation(TimeSpan delay) =>
        _keptUntil = delay == Timeout.InfiniteTimeSpan || delay == TimeSpan.MaxValue ? TimeSpan.MaxValue : Silo.Now + delay;

    public void Deactivate(DeactivationReason deactivationReason, CancellationToken cancellationToken = default)
    {
        _reason ??= deactivationReason;
        Signal();
    }

    public void Migrate(Dictionary<string, object>? requestContext, CancellationToken cancellationToken = default)
    {
        _migration ??= requestContext ?? [];
        Deactivate(new DeactivationReason(DeactivationReasonCode.Migrating, "It moves."), cancellationToken);
    }

    /// <summary>Ends it at once, without a word to the directory or to its callers.</summary>
    public void Abandon()
    {
        _isClosedToTurns = true;
        if (_deactivated.TrySetResult())
        {
            StopTimers();
            Silo.Catalog.Remove(this);
            (_grain as IDisposable)?.Dispose();
        }
    }

    public object? GetTarget() => _grain;

    public object? GetComponent(Type componentType) => componentType.IsInstanceOfType(_grain) ? _grain : ActivationServices.GetService(componentType);

    public bool Equals(IGrainContext? other) => ReferenceEquals(this, other);

    void IGrainContext.SetComponent<TComponent>(TComponent? value)
        where TComponent : class => throw OnlyForOrleans();

    void IGrainContext.ReceiveMessage(object message) => throw OnlyForOrleans();

    void IGrainContext.Activate(Dictionary<string, object>? requestContext, CancellationToken cancellationToken) => throw OnlyForOrleans();

    void IGrainContext.Rehydrate(IRehydrationContext context) => throw OnlyForOrleans();

    private static NotSupportedException OnlyForOrleans() => new("Only Orleans' own runtime calls this.");

    private void Signal()
    {
        if (!_isPumpQueued && !_isClosedToTurns)
        {
            _isPumpQueued = true;
            _scheduler.QueueAction(Pump);
        }
    }

    private void Pump()
    {
        _isPumpQueued = false;
        while (!_isClosedToTurns && _reason is null && _turns.Begin() is { } turn)
        {
            Silo.Watch(RunAsync(turn));
        }

        if (!_isClosedToTurns && _reason is { } reason && _turns.Running == 0)
        {
            _isClosedToTurns = true;
            Silo.Watch(EndAsync(reason));
        }
    }

    private async Task RunAsync(Turn turn)
    {
        await turn.RunAsync();
        _turns.End(turn);
        _used = turn.KeepsAlive ? Silo.Now : _used;
        if (_reason is not null || _turns.Count > _turns.Running)
        {
            Signal();
        }
    }

    private async Task InvokeAsync(GrainCall call)
    {
        if (Silo.Now > call.Deadline)
        {
            return;
        }

        var response = await call.InvokeAsync(this);
        if (response.Exception is InconsistentStateException conflict && OrleansParts.IsAtSource(conflict))
        {
            OrleansParts.IsAtSource(conflict) = false;
            Deactivate(new DeactivationReason(DeactivationReasonCode.ApplicationError, conflict.Message));
        }

        Silo.Answer(call, response);
    }

    private async Task ActivateAsync(Activation? previous)
    {
        try
        {
            _grain = _class.Create(this);
            var registered = IsInDirectory
                ? await Silo.Locator.AskOwnerAsync(GrainId, "Register", owner => owner.Directory.Register(this, previous, owner))
                : this;
            if (registered == this)
            {
                await _lifecycle.OnStart(Silo.Closing);
                await _grain.OnActivateAsync(Silo.Closing);
                _isActivated = true;
            }
            else
            {
                _successor = registered.Silo;
                _reason = new DeactivationReason(DeactivationReasonCode.DuplicateActivation, "The grain is active on another silo.");
            }
        }
        catch (Exception exception)
        {
            _reason ??= new DeactivationReason(DeactivationReasonCode.ActivationFailed, exception, "Failed to activate grain.");
        }

        _isClosedToTurns = Deactivated.IsCompleted;
        Signal();
    }

    private async Task EndAsync(DeactivationReason reason)
    {
        StopTimers();
        if (_isActivated && await TryAsync(() => _grain!.OnDeactivateAsync(reason, Silo.Closing)) && _migration is { } context)
        {
            await TryAsync(() => MoveAsync(context));
        }

        if (reason.ReasonCode == DeactivationReasonCode.DirectoryFailure)
        {
            Silo.Directory.Unregister(this);
        }
        else if (IsInDirectory && _successor is null)
        {
            await TryAsync(() => Silo.Locator.AskOwnerAsync(GrainId, "Unregister", owner => owner.Directory.Unregister(this)));
        }

        Abandon();
        Silo.Locator.Forget(GrainId);
        foreach (var call in _turns.TakeCalls())
        {
            if (reason.Exception is { } failure)
            {
                Silo.Reject(call, failure);
            }
            else
            {
                Silo.Forward(call, _successor);
            }
        }

        if (_successor is not null)
        {
            Silo.Locator.Remember(GrainId, _successor);
        }
    }

    private async Task MoveAsync(Dictionary<string, object> context)
    {
        var target = await Silo.Locator.PlaceAsync(GrainId, context);
        if (target != Silo && await Silo.AskAsync(target, "Migrate", () => target.Catalog.FindOrCreate(GrainId, previous: this) is not null))
        {
            _successor = target;
        }
    }

    /// <summary>Orleans goes on with a deactivation whose step has failed.</summary>
    private async Task<bool> TryAsync(Func<Task> step)
    {
        try
        {
            await step();
            return true;
        }
        catch (Exception exception)
        {
            Silo.Logger.LogDebug(exception, "A step of the deactivation of {Grain} has failed", GrainId);
            return false;
        }
    }

    private void StopTimers() => Timers.ToList().ForEach(static timer => timer.Dispose());
}
