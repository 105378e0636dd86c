using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Administration;

/// <summary>Keeps claims in memory only. If they are lost with their silo, two clusters may take one name, which is then reported like after a split.</summary>
[GrainType("claims")]
public sealed class ClaimsGrain(TimeProvider time) : Grain, IClaimsGrain
{
    /// <summary>The claim of a server that has died ends after this time.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Guid, (NameClaim Claim, long Since)> _claims = [];

    public Task PutAsync(Guid id, NameClaim claim)
    {
        Expire();
        _claims[id] = (claim, time.GetTimestamp());
        return Task.CompletedTask;
    }

    public Task RemoveAsync(Guid id)
    {
        _claims.Remove(id);
        return Task.CompletedTask;
    }

    public Task<NameClaim[]> ListAsync()
    {
        Expire();
        return Task.FromResult<NameClaim[]>([.. _claims.Values.Select(static held => held.Claim)]);
    }

    private void Expire()
    {
        foreach (var (id, _) in _claims.Where(held => time.GetElapsedTime(held.Value.Since) > Life))
        {
            _claims.Remove(id);
        }
    }
}
