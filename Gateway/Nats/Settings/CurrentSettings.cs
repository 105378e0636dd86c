namespace Bayou.Gateway.Settings;

/// <summary>
/// Gives the options that are in force. Code that must see reloads reads them here each time; code on the per-message path keeps a copy, which
/// <c>GatewayReload</c> updates.
/// </summary>
public abstract class CurrentSettings
{
    /// <summary>The options as they are now.</summary>
    public abstract GatewayOptions Options { get; }
}
