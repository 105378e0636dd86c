namespace Bayou.Gateway.Pages.Administration;

/// <summary>How a subscription fares.</summary>
internal enum SubscriptionHealth
{
    /// <summary>A receiver takes more messages.</summary>
    Active,

    /// <summary>A durable whose client, or whose group's last one, is gone.</summary>
    Offline,

    /// <summary>Every receiver has as many messages in flight as it may.</summary>
    Stalled,
}
