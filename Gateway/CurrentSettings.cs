namespace Bayou.Gateway;

/// <summary>
/// The settings as they are now. Who may see them change asks here each time; what is on the way of each message keeps a copy and is told
/// by <see cref="GatewayReload"/>.
/// </summary>
public sealed class CurrentSettings(GatewayOptions options, TimeProvider? time = null)
{
    private GatewaySettings _now = GatewaySettings.Of(options, time);

    /// <summary>The options as they are now.</summary>
    public GatewayOptions Options => Now.Options;

    /// <summary>All of them.</summary>
    public GatewaySettings Now => Volatile.Read(ref _now);

    /// <summary>
    /// Replaces the settings with a full fence: a thread that registers a connection afterwards and then reads the settings sees the new ones.
    /// </summary>
    internal void Replace(GatewaySettings settings) => Interlocked.Exchange(ref _now, settings);
}
