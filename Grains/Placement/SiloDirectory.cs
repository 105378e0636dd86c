using Bayou.Links;

namespace Bayou.Grains.Placement;

/// <summary>Finds Orleans' address of a silo by the name that its peers know it by.</summary>
public sealed class SiloDirectory(CurrentSilo own, SiloAddresses? announced = null)
{
    private IEnumerable<ClusterMember> Members => own.Membership?.CurrentSnapshot.Members.Values ?? [];

    /// <summary>The silo of this name that is active; null if there is none.</summary>
    public SiloAddress? Find(string name) => Members.FirstOrDefault(member => member.Status == SiloStatus.Active && member.Name == name)?.SiloAddress;

    /// <summary>The current or last address of the silo of this name; null if no such silo was ever heard of.</summary>
    public string? AddressOf(string name) => announced?.Find(name)?.ToString() ?? Members
        .Where(member => member.Name == name)
        .OrderByDescending(static member => member.SiloAddress.Generation)
        .Select(static member => member.SiloAddress.Endpoint.ToString())
        .FirstOrDefault();
}
