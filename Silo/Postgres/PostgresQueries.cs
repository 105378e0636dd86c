namespace Bayou.Silo.Postgres;

/// <summary>The statements that Orleans' database providers issue, by the keys under which they look for them.</summary>
internal static class PostgresQueries
{
    private const string Row = "Member.DeploymentId = @DeploymentId AND Address = @Address AND Port = @Port AND Generation = @Generation";

    private const string State = """
        ServiceId = @ServiceId AND GrainTypeString = @GrainTypeString AND GrainIdN0 = @GrainIdN0 AND GrainIdN1 = @GrainIdN1
            AND GrainIdExtensionString = coalesce(CAST(@GrainIdExtensionString AS text), '')
        """;

    private const string Members = """
        SELECT Cluster.DeploymentId, Address, Port, Generation, SiloName, HostName, Status, ProxyPort, SuspectTimes, StartTime, IAmAliveTime, Version
        FROM Cluster LEFT JOIN Member ON Member.DeploymentId = Cluster.DeploymentId
        """;

    /// <summary>Raises the membership version if the caller knows the current one. With an outdated version nothing changes, and the result is 0.</summary>
    private const string NextVersion = "UPDATE Cluster SET Version = Version + 1 WHERE DeploymentId = @DeploymentId AND Version = @Version";

    public static IReadOnlyDictionary<string, string> ByKey { get; } = new Dictionary<string, string>(StringComparer.Ordinal)
    {
        ["InsertMembershipVersionKey"] = """
            WITH added AS (INSERT INTO Cluster (DeploymentId) VALUES (@DeploymentId) ON CONFLICT DO NOTHING RETURNING 1)
            SELECT count(*) FROM added
            """,
        ["InsertMembershipKey"] = $"""
            WITH next AS ({NextVersion} AND NOT EXISTS (SELECT 1 FROM Member WHERE {Row}) RETURNING DeploymentId),
            added AS (
                INSERT INTO Member (DeploymentId, Address, Port, Generation, SiloName, HostName, Status, ProxyPort, StartTime, IAmAliveTime)
                SELECT DeploymentId, @Address, @Port, @Generation, @SiloName, @HostName, @Status, @ProxyPort, @StartTime, @IAmAliveTime FROM next
                RETURNING 1)
            SELECT count(*) FROM added
            """,
        ["UpdateMembershipKey"] = $"""
            WITH next AS ({NextVersion} AND EXISTS (SELECT 1 FROM Member WHERE {Row}) RETURNING 1),
            changed AS (
                UPDATE Member SET Status = @Status, SuspectTimes = @SuspectTimes, IAmAliveTime = @IAmAliveTime
                WHERE {Row} AND EXISTS (SELECT 1 FROM next)
                RETURNING 1)
            SELECT count(*) FROM changed
            """,
        ["UpdateIAmAlivetimeKey"] = $"UPDATE Member SET IAmAliveTime = @IAmAliveTime WHERE {Row}",
        ["MembershipReadRowKey"] = $"{Members} AND Address = @Address AND Port = @Port AND Generation = @Generation WHERE Cluster.DeploymentId = @DeploymentId",
        ["MembershipReadAllKey"] = $"{Members} WHERE Cluster.DeploymentId = @DeploymentId",
        ["GatewaysQueryKey"] = "SELECT Address, ProxyPort, Generation FROM Member WHERE DeploymentId = @DeploymentId AND Status = @Status AND ProxyPort > 0",
        ["DeleteMembershipTableEntriesKey"] = """
            WITH gone AS (DELETE FROM Member WHERE DeploymentId = @DeploymentId)
            UPDATE Cluster SET Version = Version + 1 WHERE DeploymentId = @DeploymentId
            """,
        ["CleanupDefunctSiloEntriesKey"] =
            "DELETE FROM Member WHERE DeploymentId = @DeploymentId AND Status = 6 AND greatest(StartTime, IAmAliveTime) < @IAmAliveTime",
        ["CleanupDefunctSiloEntryKey"] = $"""
            DELETE FROM Member WHERE {Row} AND Status = 6 AND StartTime = @StartTime AND IAmAliveTime = @IAmAliveTime
                AND coalesce(SuspectTimes, '') = coalesce(CAST(@SuspectTimes AS text), '')
            """,
        ["ReadFromStorageKey"] = $"SELECT PayloadBinary, ModifiedOn, Version FROM GrainState WHERE {State}",

        // If another writer came first, this returns the caller's own version unchanged (or null).
        ["WriteToStorageKey"] = $"""
            WITH changed AS (
                UPDATE GrainState SET PayloadBinary = @PayloadBinary, ModifiedOn = now(), Version = Version + 1
                WHERE {State} AND Version = CAST(@GrainStateVersion AS integer)
                RETURNING Version),
            added AS (
                INSERT INTO GrainState
                SELECT @ServiceId, @GrainTypeString, @GrainIdN0, @GrainIdN1, coalesce(CAST(@GrainIdExtensionString AS text), ''), @PayloadBinary, now(), 1
                WHERE CAST(@GrainStateVersion AS integer) IS NULL
                ON CONFLICT DO NOTHING
                RETURNING Version)
            SELECT coalesce((SELECT Version FROM changed), (SELECT Version FROM added), CAST(@GrainStateVersion AS integer)) AS NewGrainStateVersion
            """,
        ["ClearStorageKey"] = $"""
            UPDATE GrainState SET PayloadBinary = NULL, ModifiedOn = now(), Version = Version + 1 WHERE {State} AND Version = @GrainStateVersion
            RETURNING Version AS NewGrainStateVersion
            """,
        ["DeleteStorageKey"] = $"DELETE FROM GrainState WHERE {State} AND Version = @GrainStateVersion RETURNING Version + 1 AS NewGrainStateVersion",
    };
}
