namespace Bayou.Gateway.Protocol;

/// <summary>Where a message that the server has published itself counts as a request or an ack.</summary>
public enum RequestRight : byte
{
    /// <summary>Nowhere: it is an answer, a delivery or an event.</summary>
    None,

    /// <summary>Only beyond an import. The origin of a mirror chooses the subjects of its acks, and could name a consumer of the mirror's account.</summary>
    OtherAccounts,

    /// <summary>In its own account too.</summary>
    OwnAccount,
}
