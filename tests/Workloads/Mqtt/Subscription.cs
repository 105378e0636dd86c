using Bayou.Workloads.Clients.Mqtt;

namespace Bayou.Workloads.Mqtt;

/// <summary>The life of a device's subscription. A request without an answer may have been carried out.</summary>
public sealed class Subscription(MqttFilter filter, TimeSpan askedAt)
{
    public MqttFilter Filter => filter;

    /// <summary>From here on its messages may come.</summary>
    public TimeSpan AskedAt => askedAt;

    /// <summary>From here on they are owed.</summary>
    public TimeSpan? GrantedAt { get; set; }

    /// <summary>From here on they are not owed any more.</summary>
    public TimeSpan? LeavingAt { get; set; }

    /// <summary>Those that are published from here on must not come.</summary>
    public TimeSpan? EndedAt { get; set; }

    /// <summary>The connection on which its last request was sent.</summary>
    public MqttConnection? AskedOn { get; set; }

    public bool IsActive => GrantedAt is not null && LeavingAt is null;

    public bool Admits(Post post) => filter.Matches(post.Topic) && !(EndedAt < post.Message.SentAt);
}
