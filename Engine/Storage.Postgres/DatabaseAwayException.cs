using System.Net.Sockets;
using Bayou.Records.Retries;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>The database does not answer, or cannot do its work for now. The exception's message reveals neither its address nor a password.</summary>
internal sealed class DatabaseAwayException(Exception? innerException)
    : UnreadableException($"The database is out of reach{(innerException is null ? "" : $": {innerException.Message}")}", innerException), IFailedCall
{
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromSeconds(1);

    /// <summary>A read that has failed may be one step of many.</summary>
    CallOutcome IFailedCall.Outcome => CallOutcome.Unknown;

    /// <summary>
    /// Whether a retry may help: the connection broke, or the database is stopping, starting, short of space or memory, or read-only for now. The same goes
    /// for errors while an administrator changes a password, a role's rights or a database's name in one place after the other. A pool in front of the
    /// database reports with errors of the connection class that it cannot reach the database, or not in time. And whatever made the database end a session,
    /// such as a transaction that a stalled network has left idle, the next session may work. Tables and functions are
    /// missing while a dump is being restored.
    /// </summary>
    public static bool IsCauseOf(Exception exception) => exception is NpgsqlException { IsTransient: true } or SocketException or TimeoutException
            or PostgresException { InvariantSeverity: "FATAL" or "PANIC" }
        || (exception is PostgresException { SqlState: var state }
            && (state[..2] is "08" or "28" or "3D" or "53" or "57" or "58"
                || state is PostgresErrorCodes.ReadOnlySqlTransaction or PostgresErrorCodes.InsufficientPrivilege
                    or PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.UndefinedFunction or PostgresErrorCodes.InvalidSchemaName))
        || (exception is NpgsqlException and not PostgresException);

    /// <summary>How long to wait before the next try. Longer after a refused login, since databases may lock out clients that fail too often.</summary>
    public static TimeSpan PauseAfter(Exception exception) =>
        exception is PostgresException { SqlState: ['2', '8', ..] } ? PauseAfterRefusal : ShortPause;
}
