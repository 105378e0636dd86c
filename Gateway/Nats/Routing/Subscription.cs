namespace Bayou.Gateway.Routing;

/// <summary>An entry of the subject tree that receives messages for a client, another server or this server itself.</summary>
public abstract class Subscription
{
    private protected Subscription(byte[] subject, byte[]? queueGroup)
    {
        Subject = subject;
        QueueGroup = queueGroup;
    }

    /// <summary>The pattern, as subscribed.</summary>
    public byte[] Subject { get; }

    /// <summary>Name of the queue group; null for a plain subscription.</summary>
    internal byte[]? QueueGroup { get; }

    /// <summary>When the subscription began, by <see cref="ReplyWays.Now"/>; 0 outside a super-cluster, and for the interest of other clusters.</summary>
    internal int Since { get; set; }

    /// <summary>Whether the subscription is in the subject tree. Guarded by the tree's lock.</summary>
    internal bool IsInTree { get; set; }
}
