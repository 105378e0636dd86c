namespace Bayou.Storage.Postgres;

/// <summary>
/// The tables of a store; Engine/Storage/README.md describes them. Numbers that are unsigned elsewhere keep their bits in a <c>bigint</c>.
/// </summary>
internal static class StoreSchema
{
    /// <summary>The schema, unless the connection string has a search path.</summary>
    public const string DefaultName = "bayou_store";

    /// <summary>Error code for a server that writes after another one has taken over.</summary>
    public const string TakenOver = "BY001";

    /// <summary>Migration steps, each from one version of the tables to the next. A released step is never changed.</summary>
    public static readonly IReadOnlyList<string> Steps =
    [
        $"""
        CREATE TABLE Owner (
            Id smallint PRIMARY KEY DEFAULT 1 CHECK (Id = 1),
            Silo uuid NOT NULL,
            Cluster uuid NOT NULL,
            Epoch bigint NOT NULL,
            Batch bigint NOT NULL,
            Backend integer NOT NULL,
            Server text NOT NULL);

        CREATE TABLE ReplicatedGroup (
            GroupId bigint PRIMARY KEY,
            Term bigint NOT NULL,
            Vote bigint NOT NULL,
            CommitIndex bigint NOT NULL,
            AppliedIndex bigint NOT NULL,
            AppliedTerm bigint NOT NULL,
            State bytea NOT NULL,
            FirstSequence bigint NOT NULL,
            LastSequence bigint NOT NULL,
            LastLogIndex bigint NOT NULL,
            IsDeleted boolean NOT NULL DEFAULT false);
        ALTER TABLE ReplicatedGroup ALTER State SET STORAGE EXTERNAL;

        CREATE TABLE Entry (
            GroupId bigint NOT NULL,
            LogIndex bigint NOT NULL,
            Term bigint NOT NULL,
            Kind smallint NOT NULL,
            Data bytea NOT NULL,
            PRIMARY KEY (GroupId, LogIndex));
        ALTER TABLE Entry ALTER Data SET STORAGE EXTERNAL;

        CREATE TABLE MessageBatch (
            GroupId bigint NOT NULL,
            LastSequence bigint NOT NULL,
            FirstSequence bigint NOT NULL,
            StoredAt bigint NOT NULL,
            LogIndex bigint NOT NULL,
            Term bigint NOT NULL,
            Data bytea NOT NULL,
            PRIMARY KEY (GroupId, LastSequence));
        ALTER TABLE MessageBatch ALTER Data SET STORAGE EXTERNAL;

        CREATE FUNCTION Advance(ofEpoch bigint, toBatch bigint) RETURNS void LANGUAGE plpgsql AS $$
        BEGIN
            UPDATE Owner SET Batch = toBatch WHERE Epoch = ofEpoch AND Backend = pg_backend_pid();
            IF NOT FOUND THEN
                RAISE EXCEPTION 'another server has taken over' USING ERRCODE = '{TakenOver}';
            END IF;
        END $$;
        """,
        """
        ALTER TABLE Owner ADD Claim uuid, ADD History text NOT NULL DEFAULT '';
        ALTER TABLE ReplicatedGroup ADD LostCount bigint NOT NULL DEFAULT 0;

        CREATE FUNCTION DatabaseHistory() RETURNS text LANGUAGE plpgsql AS $$
        BEGIN
            RETURN (SELECT system_identifier || '/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_control_system());
        EXCEPTION WHEN OTHERS THEN
            RETURN '';
        END $$;
        """,

        // A server that states no level, such as the first release, counts as level 1.
        """
        ALTER TABLE Owner ADD Level integer NOT NULL DEFAULT 1;

        CREATE FUNCTION RequireLevel() RETURNS trigger LANGUAGE plpgsql AS $$
        BEGIN
            IF coalesce(nullif(current_setting('bayou.level', true), ''), '1')::integer < OLD.Level THEN
                RAISE EXCEPTION 'it has formats of level %. Start the newer server that had it last', OLD.Level;
            END IF;
            RETURN NEW;
        END $$;

        CREATE TRIGGER RequireLevel BEFORE UPDATE OF Epoch ON Owner FOR EACH ROW EXECUTE FUNCTION RequireLevel();
        """,

        // Trimmed messages from this sequence on are kept. 0, as the first release leaves it, means none.
        "ALTER TABLE ReplicatedGroup ADD KeptSequence bigint NOT NULL DEFAULT 0",

        // Earlier releases leave the column as it is. An order does no harm if it is carried out again, since its messages stay dead.
        "ALTER TABLE ReplicatedGroup ADD Orders bytea NOT NULL DEFAULT ''",
    ];
}
