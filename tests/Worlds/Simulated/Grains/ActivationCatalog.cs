using Orleans.Configuration;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>The activations of a silo: makes them for calls, and collects the idle ones.</summary>
internal sealed class ActivationCatalog : IDisposable
{
    private readonly Dictionary<GrainId, List<Activation>> _activations = [];
    private readonly SimulatedSilo _silo;
    private readonly ITimer _collecting;
    private bool _isEnding;

    public ActivationCatalog(SimulatedSilo silo)
    {
        _silo = silo;
        var options = silo.Services.Read<GrainCollectionOptions>();
        _collecting = silo.Time.CreateTimer(_ => Collect(options.CollectionAge), null, options.CollectionQuantum, options.CollectionQuantum);
    }

    private List<Activation> All => [.. _activations.Values.SelectMany(static activations => activations)];

    public void Receive(GrainCall call)
    {
        if (FindOrCreate(call.Target, previous: null) is { } activation)
        {
            activation.Receive(call);
        }
        else
        {
            _silo.Forward(call, to: null);
        }
    }

    /// <summary>
    /// The activation for a call; null if there is none and the silo is not active. As in Orleans, the silo does not ask whether the grain belongs here: a new
    /// activation learns from the directory that there is another.
    /// </summary>
    /// <param name="grain">The grain.</param>
    /// <param name="previous">The activation that moves here, and whose registration a new one takes.</param>
    public Activation? FindOrCreate(GrainId grain, Activation? previous)
    {
        var type = OrleansParts.ClassOf(grain.Type);
        var activations = _activations.GetValueOrDefault(grain);
        var leastBusy = activations?.MinBy(static activation => activation.Load);
        if (_isEnding || _silo.Membership.Status != SiloStatus.Active || (leastBusy is not null && (leastBusy.Load == 0 || activations!.Count >= type.Workers)))
        {
            return leastBusy;
        }

        var created = new Activation(_silo, grain, type, previous);
        (_activations[grain] = activations ?? []).Add(created);
        return created;
    }

    public void Remove(Activation activation)
    {
        if (_activations.TryGetValue(activation.GrainId, out var activations) && activations.Remove(activation) && activations.Count == 0)
        {
            _activations.Remove(activation.GrainId);
        }
    }

    /// <summary>Ends the activations whose entries in the directory were lost with their owner.</summary>
    public void DeactivateUnlisted(Func<GrainId, bool> isLost)
    {
        foreach (var activation in All.Where(activation => activation.IsInDirectory && isLost(activation.GrainId)))
        {
            activation.Deactivate(new DeactivationReason(DeactivationReasonCode.DirectoryFailure, "The silo with its entry in the directory has gone."));
        }
    }

    public Task DeactivateAllAsync()
    {
        _isEnding = true;
        var all = All;
        all.ForEach(static activation => activation.Deactivate(new DeactivationReason(DeactivationReasonCode.ShuttingDown, "The silo stops.")));
        return Task.WhenAll(all.Select(static activation => activation.Deactivated));
    }

    /// <summary>Abandons what is left. Methods that are under way run on.</summary>
    public void Dispose()
    {
        _isEnding = true;
        _collecting.Dispose();
        All.ForEach(static activation => activation.Abandon());
    }

    private void Collect(TimeSpan age)
    {
        foreach (var activation in All.Where(activation => activation.IsIdleFor(age)))
        {
            activation.Deactivate(new DeactivationReason(DeactivationReasonCode.ActivationIdle, "It was idle."));
        }
    }
}
