using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins;

/// <summary>Holds the current options together with the users and certificates that were loaded for them, so that a reload replaces all in one step.</summary>
public sealed class ReloadableSettings(GatewayOptions options, TimeProvider time, AccountFiles? files = null, GatewaySettings? standby = null) : CurrentSettings
{
    private GatewaySettings _now = GatewaySettings.Of(options, time, files, standby);
    private TaskCompletionSource _replacement = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc/>
    public override GatewayOptions Options => Now.Options;

    /// <summary>The current settings.</summary>
    public GatewaySettings Now => Volatile.Read(ref _now);

    /// <summary>Completes when the settings are replaced. Read it before <see cref="Now"/>, or a replacement may be missed.</summary>
    public Task NextReplacement => Volatile.Read(ref _replacement).Task;

    /// <summary>Builds the settings that would follow the current ones.</summary>
    /// <inheritdoc cref="GatewaySettings.Of" path="/exception"/>
    internal GatewaySettings Prepare(GatewayOptions next) => Now.Next(next, time, files);

    /// <summary>
    /// Replaces the settings with a full fence: a thread that registers a connection afterwards and then reads the settings sees the new ones.
    /// </summary>
    internal void Replace(GatewaySettings settings)
    {
        Interlocked.Exchange(ref _now, settings);
        Interlocked.Exchange(ref _replacement, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }
}
