using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Interfaces;

/// <summary>Tells under which keys the messages of the cluster are stored.</summary>
public interface IKeyAdministration
{
    /// <summary>Reads every stored message once.</summary>
    Task<KeyUsage> CountAsync();
}
