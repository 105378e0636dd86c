using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>A message of the ledger, with what the promises of MQTT depend on.</summary>
/// <param name="message">Its entry in the ledger.</param>
/// <param name="sent">As it was published.</param>
/// <param name="site">Where it was published. Other sites are owed nothing.</param>
public sealed class Post(Message message, MqttMessage sent, Site site)
{
    /// <summary>No world with MQTT lasts that long, not even a soak with the checks of its backups.</summary>
    public const int LongExpiry = 86_400;

    public Message Message => message;

    public MqttMessage Sent => sent;

    public Site Site => site;

    public string Topic => sent.Topic;

    /// <summary>The connection on which a device first sent it; null for a will, and for a message of a NATS client.</summary>
    public MqttConnection? Connection { get; set; }

    public bool IsWill { get; set; }

    public int Resends { get; set; }

    /// <summary>Whether its publisher has sent it again on another connection, so that a server may store either copy, at any later time.</summary>
    public bool IsSentAgain => Resends > 0;

    /// <summary>Seconds after which it expires, if it does so within a world.</summary>
    public long? Life => sent.NumberOf(PropertyKind.MessageExpiry) is < LongExpiry and var seconds ? seconds : null;

    /// <summary>Whether it is stored once at most. For a second try that takes QoS 2, and a session that cannot have ended meanwhile.</summary>
    public bool IsStoredOnce => !IsSentAgain || (sent.Qos == 2 && Connection!.Hello.SessionExpiry >= LongExpiry);

    /// <summary>Whether it was acknowledged before another one was published.</summary>
    public bool Precedes(Post other) => message.AcknowledgedAt <= other.Message.SentAt;
}
