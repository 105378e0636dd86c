namespace Bayou.Gateway.Protocol;

/// <summary>Why a connection ended.</summary>
public enum ClosedReason
{
    ClientClosed,
    AuthenticationTimeout,
    AuthenticationFailure,
    SlowConsumerPendingBytes,
    SlowConsumerWriteDeadline,
    WriteError,
    ReadError,
    StaleConnection,
    ProtocolViolation,
    MaxConnectionsExceeded,
    MaxPayloadExceeded,
    MaxControlLineExceeded,
    ServerShutdown,
    InternalError,
    ParseError,
    WrongPort,
    DuplicateRoute,
    DuplicateServerName,
    ClusterNameConflict,
    Kicked,
    DuplicateClientId,
    MaxAccountConnectionsExceeded,
    AuthenticationExpired,
    CredentialsRevoked,
    RouteRemoved,
    DuplicateLeaf,
    MinimumVersionRequired,
    ClusterNamesIdentical,
    WrongGateway,
}

/// <summary>Closed reasons as <c>/connz</c> writes them.</summary>
internal static class ClosedReasons
{
    public static string Text(ClosedReason reason) => reason switch
    {
        ClosedReason.ClientClosed => "Client Closed",
        ClosedReason.AuthenticationTimeout => "Authentication Timeout",
        ClosedReason.AuthenticationFailure => "Authentication Failure",
        ClosedReason.SlowConsumerPendingBytes => "Slow Consumer (Pending Bytes)",
        ClosedReason.SlowConsumerWriteDeadline => "Slow Consumer (Write Deadline)",
        ClosedReason.WriteError => "Write Error",
        ClosedReason.ReadError => "Read Error",
        ClosedReason.StaleConnection => "Stale Connection",
        ClosedReason.ProtocolViolation => "Protocol Violation",
        ClosedReason.MaxConnectionsExceeded => "Maximum Connections Exceeded",
        ClosedReason.MaxPayloadExceeded => "Maximum Message Payload Exceeded",
        ClosedReason.MaxControlLineExceeded => "Maximum Control Line Exceeded",
        ClosedReason.ServerShutdown => "Server Shutdown",
        ClosedReason.InternalError => "Internal Error",
        ClosedReason.ParseError => "Parse Error",
        ClosedReason.WrongPort => "Incorrect Port",
        ClosedReason.DuplicateRoute => "Duplicate Route",
        ClosedReason.DuplicateServerName => "Duplicate Server Name",
        ClosedReason.ClusterNameConflict => "Cluster Name Conflict",
        ClosedReason.Kicked => "Kicked",
        ClosedReason.DuplicateClientId => "Duplicate Client ID",
        ClosedReason.MaxAccountConnectionsExceeded => "Maximum Account Connections Exceeded",
        ClosedReason.AuthenticationExpired => "Authentication Expired",
        ClosedReason.CredentialsRevoked => "Credentials Revoked",
        ClosedReason.RouteRemoved => "Route Removed",
        ClosedReason.DuplicateLeaf => "Duplicate Remote LeafNode Connection",
        ClosedReason.MinimumVersionRequired => "Minimum Version Required",
        ClosedReason.ClusterNamesIdentical => "Cluster Names Identical",
        ClosedReason.WrongGateway => "Wrong Gateway",
        _ => throw new ArgumentOutOfRangeException(nameof(reason)),
    };
}
