using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.Settings;

/// <summary>Names of the built-in accounts, which exist without being configured.</summary>
public static class AccountNames
{
    /// <summary>Name for clients without an account.</summary>
    public const string Global = ChannelKey.Global;

    /// <summary>Name of the system account, where no other one is configured.</summary>
    public const string System = "$SYS";
}
