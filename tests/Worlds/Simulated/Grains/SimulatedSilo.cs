using System.Net;
using Bayou.Simulation.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>One silo, from its start to its end: its membership, its activations, and the ways of calls to others.</summary>
internal sealed class SimulatedSilo : GrainNode, IHostedService
{
    /// <summary>Orleans' timeout for its own messages.</summary>
    private static readonly TimeSpan SystemTimeout = TimeSpan.FromSeconds(30);

    private bool _hasJoined;

    public SimulatedSilo(SimulatedOrleans world, IPAddress machine, VirtualProcess process, IServiceProvider services, ILocalSiloDetails details)
        : base(world, machine, process, services, services.Read<SiloMessagingOptions>().ResponseTimeout)
    {
        Details = details;
        Logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Simulated");
        Membership = new SiloMembership(this);
        Locator = new GrainLocator(this);
        Catalog = new ActivationCatalog(this);
        world.Announce(this, details);
    }

    public ILocalSiloDetails Details { get; }

    public SiloAddress Address => Details.SiloAddress;

    public ILogger Logger { get; }

    public SiloMembership Membership { get; }

    public GrainLocator Locator { get; }

    public ActivationCatalog Catalog { get; }

    /// <summary>Shared by the silos of a cluster; one that joins takes that of the others.</summary>
    public GrainDirectory Directory { get; set; } = new();

    public bool TakesClients => IsOpen && _hasJoined;

    /// <summary>How long a silo keeps the calls for a client that has gone.</summary>
    private TimeSpan ClientDropTimeout => Services.Read<SiloMessagingOptions>().ClientDropTimeout;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        using var joining = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Closing);
        await Membership.JoinAsync(joining.Token);
        _hasJoined = true;
        World.Loop.Trace.Write(Process.Name, $"silo is active");
    }

    /// <summary>Leaves the cluster. With a cancelled token it does not wait for its grains.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!IsOpen)
        {
            return;
        }

        if (_hasJoined && !cancellationToken.IsCancellationRequested)
        {
            await Membership.LeaveAsync(SiloStatus.ShuttingDown);
            await Catalog.DeactivateAllAsync().WaitAsync(SystemTimeout, Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        Catalog.Dispose();
        await Membership.LeaveAsync(SiloStatus.Dead);
        Dispose();
    }

    /// <summary>A silo that is not in the table any more has been dead for long.</summary>
    public override bool HasGivenUp(GrainNode other) => other is SimulatedSilo silo && Membership.CurrentSnapshot.GetSiloStatus(silo.Address) switch
    {
        SiloStatus.Dead => true,
        SiloStatus.None => !silo.IsOpen,
        _ => false,
    };

    /// <summary>A call of Orleans itself: <paramref name="question"/> runs on the other silo. It fails as a call of a grain does.</summary>
    public Task<T> AskAsync<T>(SimulatedSilo other, string name, Func<T> question)
    {
        if (!IsOpen || (other != this && HasGivenUp(other)))
        {
            return Task.FromException<T>(new SiloUnavailableException());
        }

        if (other == this)
        {
            return Task.FromResult(question());
        }

        var result = new TaskCompletionSource<T>();
        var number = Calls.Add(name, SystemTimeout, CompleterOf(result));
        Calls.Aim(number, other);
        World.Wire.Send(this, other, Reply, exception => Calls.Complete(number, Response.FromException(exception)));
        return result.Task;

        void Reply()
        {
            var answer = new Response<T> { TypedResult = question() };
            World.Wire.Send(other, this, () => Calls.Complete(number, answer));
        }
    }

    /// <summary>Passes on a call that no activation here can take, to a given silo or to wherever the grain is now.</summary>
    public void Forward(GrainCall call, SimulatedSilo? to)
    {
        OnMisplaced(call.Target);
        if (call.Forwards >= Services.Read<SiloMessagingOptions>().MaxForwardCount)
        {
            Reject(call, OrleansParts.Rejection($"Forwarding failed: tried to forward {call} for {call.Forwards} times to invalid activation."));
        }
        else if (to is null)
        {
            Locator.Route(call with { Forwards = call.Forwards + 1 });
        }
        else
        {
            Send(call with { Forwards = call.Forwards + 1 }, to);
        }
    }

    /// <summary>Acts on news of the membership.</summary>
    public void OnMembershipChanged(IReadOnlyList<SimulatedSilo> wereActive)
    {
        Calls.BreakOrphans();
        Catalog.DeactivateUnlisted(id => GrainDirectory.OwnerOf(id, wereActive) is { } owner && owner != this && !Membership.Active.Contains(owner));
    }

    protected override void Route(GrainCall call)
    {
        switch (Observers.FindHome(call.Target))
        {
            case null:
                Locator.Route(call);
                break;
            case SiloClient client:
                RouteToClient(call, client);
                break;
            case var silo when silo == this || !HasGivenUp(silo):
                Send(call, silo);
                break;
            default:
                RejectAsGone(call);
                break;
        }
    }

    protected override void Receive(GrainCall call, GrainNode from)
    {
        switch (Observers.FindHome(call.Target))
        {
            case SiloClient client:
                RouteToClient(call, client);
                break;
            case var home when home == this:
                Observers.Receive(call);
                break;
            case var _ when from is SiloClient:
                Route(call);
                break;
            default:
                Catalog.Receive(call);
                break;
        }
    }

    protected override void OnMisplaced(GrainId grain) => Locator.Forget(grain);

    protected override void OnClosed() => Catalog.Dispose();

    private void RouteToClient(GrainCall call, SiloClient client)
    {
        if (client.ClosedFor >= ClientDropTimeout)
        {
            RejectAsGone(call);
        }
        else if (!client.Connected.Contains(this))
        {
            var relays = client.Connected.Where(Membership.Active.Contains).ToList();
            if (relays.Count == 0)
            {
                RejectAsGone(call);
                return;
            }

            var relay = relays[World.Random.Next(relays.Count)];
            Send(call with { Relay = relay }, relay);
        }
        else if (client.IsOpen)
        {
            Send(call, client);
        }
        else
        {
            Schedule(ClientDropTimeout - client.ClosedFor, () => RejectAsGone(call));
        }
    }

    private void RejectAsGone(GrainCall call) => Reject(call, OrleansParts.ClientNotAvailable($"No activation for client {call.Target}"));
}
