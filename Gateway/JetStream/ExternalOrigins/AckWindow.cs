namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>
/// Chooses the <c>max_ack_pending</c> of a consumer that takes answers to flow control as acks. nats-server asks for an answer only at that limit, and after a
/// disconnect it sends all unacknowledged messages again. A connection that never lasts for a whole window would repeat the same messages for ever, so the
/// window shrinks to what gets through, and grows again once the connection is stable.
/// </summary>
internal sealed class AckWindow
{
    /// <summary>The window that an origin uses if none is requested.</summary>
    private const int UsualSize = 1000;

    private const int Step = 4;

    /// <summary>Windows that one session must carry before the next gets a larger one.</summary>
    private const int ProvingCount = 16;

    /// <summary>The limit to ask for; 0 leaves it to the origin.</summary>
    public int Size { get; private set; }

    /// <summary>Whether a session should end, so that the next one gets a larger window.</summary>
    public bool IsOutgrownBy(in SessionCounts session) => Size > 0 && session.Deliveries >= (long)ProvingCount * Size;

    /// <summary>Learns from a session that has ended.</summary>
    public void Adapt(in SessionCounts session)
    {
        if (IsOutgrownBy(session))
        {
            Size = Size * Step < UsualSize ? Size * Step : 0;
        }
        else if (session is { Deliveries: > 0, FlowAnswers: 0 } && 2 * session.Repeats >= session.Deliveries)
        {
            Size = (int)Math.Clamp(session.Deliveries / Step, 1, UsualSize / Step);
        }
    }

    public void Reset() => Size = 0;
}

/// <summary>Counts of the traffic between a push consumer and its subscriber.</summary>
/// <param name="Deliveries">Messages that have arrived.</param>
/// <param name="Repeats">Those of them that had arrived before.</param>
/// <param name="FlowAnswers">Requests of flow control that were answered.</param>
internal readonly record struct SessionCounts(long Deliveries, long Repeats, long FlowAnswers);
