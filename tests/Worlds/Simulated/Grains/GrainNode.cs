using System.Net;
using Bayou.Simulation.Engine;
using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>A silo or a client: sends calls and answers, as objects within itself and as bytes to others.</summary>
internal abstract class GrainNode : IDisposable
{
    private readonly TimeSpan _responseTimeout;
    private readonly long _begun;
    private readonly CancellationTokenSource _closing = new();
    private TimeSpan? _closedAt;

    protected GrainNode(SimulatedOrleans world, IPAddress machine, VirtualProcess process, IServiceProvider services, TimeSpan responseTimeout)
    {
        (World, Machine, Process, Services, _responseTimeout) = (world, machine, process, services, responseTimeout);
        Time = services.GetRequiredService<TimeProvider>();
        _begun = Time.GetTimestamp();
        Closing = _closing.Token;
        Calls = new OpenCalls(this);
        References = new GrainReferences(this);
        Observers = new LocalObservers(this, world.Add(this));
        Grains = new SimulatedGrainFactory(() => this);
        process.Ended += () => _closedAt ??= world.Loop.Now;
    }

    public SimulatedOrleans World { get; }

    public IPAddress Machine { get; }

    public VirtualProcess Process { get; }

    public IServiceProvider Services { get; }

    public TimeProvider Time { get; }

    public TimeSpan Now => Time.GetElapsedTime(_begun);

    public IGrainFactory Grains { get; }

    public GrainReferences References { get; }

    public LocalObservers Observers { get; }

    public OpenCalls Calls { get; }

    /// <summary>False once it has stopped, or its process has ended.</summary>
    public bool IsOpen => _closedAt is null;

    /// <summary>Time of the loop since it was last open.</summary>
    public TimeSpan ClosedFor => World.Loop.Now - _closedAt ?? TimeSpan.Zero;

    public CancellationToken Closing { get; }

    /// <summary>False for a client that has not reached a silo yet.</summary>
    public virtual bool KnowsGrainTypes => true;

    /// <summary>Whether this node takes the other for dead.</summary>
    public virtual bool HasGivenUp(GrainNode other) => false;

    /// <summary>Begins a call of a proxy.</summary>
    public void Call(GrainId target, IInvokable request, InvokeMethodOptions options, Action<Response> onAnswer)
    {
        if (request.IsCancellable)
        {
            throw new NotSupportedException($"{request.GetMethodName()} takes a cancellation token, which the simulation of Orleans does not pass on.");
        }

        var timeout = request.GetDefaultResponseTimeout() ?? _responseTimeout;
        var call = new GrainCall(this, 0, target, request, options, GrainCall.ExportContext(), Now + timeout);
        if (call.IsOneWay)
        {
            onAnswer(Response.Completed);
            call = call with { Deadline = Now + TimeSpan.FromDays(365) };
        }
        else
        {
            call = call with { Number = Calls.Add(request.GetMethodName(), timeout, onAnswer) };
        }

        if (IsOpen)
        {
            Route(call);
        }
        else
        {
            Reject(call, new SiloUnavailableException($"The local Orleans host is shutting down: {call}."));
        }
    }

    /// <summary>Hands a call to the node that is to run it, or to pass it on.</summary>
    public void Send(GrainCall call, GrainNode to)
    {
        if (call.Caller == this)
        {
            Calls.Aim(call.Number, to);
        }

        if (to == this)
        {
            Receive(call, this);
        }
        else if (HasGivenUp(to))
        {
            Reject(call, new SiloUnavailableException());
        }
        else if (call.Deadline - Now is { Ticks: >= 0 } left && TrySerialize(call, call.Request) is { } bytes)
        {
            World.Wire.Send(this, to, () => to.Arrive(call, bytes, left, this), exception => Reject(call, exception));
        }
    }

    /// <summary>Answers a call that has run here, unless it took too long.</summary>
    public void Answer(GrainCall call, Response response)
    {
        if (Now <= call.Deadline)
        {
            Return(call, response, isMisplaced: call.Forwards > 0);
        }
    }

    /// <summary>Fails a call that has not reached its grain.</summary>
    public void Reject(GrainCall call, Exception exception) => Return(call, Response.FromException(exception), isMisplaced: true);

    /// <summary>Runs an action as an event of this node's process, unless the node has closed by then.</summary>
    public void Schedule(TimeSpan delay, Action action) => Process.Schedule(delay, () =>
    {
        if (IsOpen)
        {
            action();
        }
    });

    /// <summary>Runs work where Orleans would: on the thread pool if the run has it, else as an event.</summary>
    public void Post(Action work)
    {
        if (World.Loop.Pool is null)
        {
            Process.Schedule(TimeSpan.Zero, work);
            return;
        }

#pragma warning disable RS0030 // The run has taken the pool over.
        ThreadPool.UnsafeQueueUserWorkItem(static work => work(), work, preferLocal: false);
#pragma warning restore RS0030
    }

    /// <summary>Hands an answer to the code that awaits it, which goes on in an event of its own.</summary>
    public Action<Response> CompleterOf<T>(TaskCompletionSource<T> result) => response =>
        Post(() => _ = response.Exception is { } exception ? result.TrySetException(exception) : result.TrySetResult(response.GetResult<T>()!));

    /// <summary>Lets work of the simulation run on without a caller. A failure of it is a fault of the simulation, and ends the run.</summary>
    public void Watch(Task work) => _ = WatchAsync(work);

    /// <summary>Closes the node: its open calls fail, and nothing reaches it any more.</summary>
    public void Dispose()
    {
        if (IsOpen)
        {
            _closedAt = World.Loop.Now;
            _closing.Cancel();
            _closing.Dispose();
            Calls.Dispose();
            OnClosed();
        }
    }

    /// <summary>Finds the next node for a call that begins here.</summary>
    protected abstract void Route(GrainCall call);

    protected abstract void Receive(GrainCall call, GrainNode from);

    /// <summary>Notes that a grain was not where this node has sent a call for it.</summary>
    protected virtual void OnMisplaced(GrainId grain)
    {
    }

    protected virtual void OnClosed()
    {
    }

    private async Task WatchAsync(Task work)
    {
        try
        {
            await work;
        }
        catch (Exception exception) when (IsOpen)
        {
            World.Loop.Fail(new InvalidOperationException($"The simulation of Orleans has failed in {Process.Name}.", exception));
        }
        catch (Exception exception) when (exception is OperationCanceledException or OrleansException or ObjectDisposedException or PowerCutException)
        {
            // The node has closed under its work.
        }
    }

    private void Arrive(GrainCall call, byte[] bytes, TimeSpan left, GrainNode from)
    {
        IInvokable request;
        try
        {
            request = OrleansParts.Deserialize<IInvokable>(bytes, this);
        }
        catch (Exception exception)
        {
            Reject(call, exception);
            return;
        }

        Receive(call with { Request = request, Deadline = Now + left }, from);
    }

    private void Return(GrainCall call, Response response, bool isMisplaced)
    {
        if (isMisplaced)
        {
            OnMisplaced(call.Target);
        }

        if (call.Caller == this)
        {
            Calls.Complete(call.Number, response);
        }
        else if (!call.IsOneWay && TrySerialize(call, response) is { } bytes)
        {
            PassBack(call, bytes, isMisplaced);
        }
    }

    private void PassBack(GrainCall call, byte[] bytes, bool isMisplaced)
    {
        var next = call.Relay is { } relay && relay != this ? relay : call.Caller;
        if (!HasGivenUp(next))
        {
            World.Wire.Send(this, next, () => next.TakeAnswer(call, bytes, isMisplaced));
        }
    }

    private void TakeAnswer(GrainCall call, byte[] bytes, bool isMisplaced)
    {
        if (isMisplaced)
        {
            OnMisplaced(call.Target);
        }

        if (call.Caller != this)
        {
            PassBack(call, bytes, isMisplaced);
            return;
        }

        Response response;
        try
        {
            response = OrleansParts.Deserialize<Response>(bytes, this);
        }
        catch (Exception exception)
        {
            response = Response.FromException(exception);
        }

        Calls.Complete(call.Number, response);
    }

    /// <summary>As in Orleans, the caller gets the failure of a body that cannot be written.</summary>
    private byte[]? TrySerialize(GrainCall call, object body)
    {
        try
        {
            return OrleansParts.Serialize(body);
        }
        catch (Exception exception)
        {
            Reject(call, exception);
            return null;
        }
    }
}
