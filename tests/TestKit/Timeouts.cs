namespace Bayou.TestKit;

/// <summary>Time limits for events.</summary>
public static class Timeouts
{
    /// <summary>Limit for an event that must come. Generous, since the machine may be busy.</summary>
    public static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    /// <summary>Time to wait for an event that must not come.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(400);
}
