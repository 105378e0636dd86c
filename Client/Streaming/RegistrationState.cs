namespace Bayou.Client.Streaming;

/// <summary>States of a client's registration.</summary>
internal enum RegistrationState
{
    /// <summary>All is as it was.</summary>
    Known,

    /// <summary>The server knows the client, but was out of reach: what was on its way then may be lost.</summary>
    Returned,

    /// <summary>The server was out of reach and does not know the client any more.</summary>
    Forgotten,

    /// <summary>Another client has taken the name.</summary>
    Replaced,

    /// <summary>No server answers the ping.</summary>
    Away,
}
