namespace Bayou.Grains.Interfaces.Administration;

/// <summary>Facts that only a server itself knows.</summary>
/// <param name="Tags">Its tags, as its configuration has them now.</param>
/// <param name="Disk">The space that its store takes; null if it was not asked for, or the store has no files.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ServerFacts")]
public sealed record ServerFacts([property: Id(0)] string[] Tags, [property: Id(1)] DiskUsage? Disk)
{
    /// <summary>The numbers of the servers that it hears, with its own; null from a server before 0.5.0.</summary>
    [Id(2)]
    public ulong[]? Heard { get; init; }

    /// <summary>The things that need attention on it; null from a server before 0.5.0.</summary>
    [Id(3)]
    public ServerTrouble[]? Troubles { get; init; }
}

/// <summary>A connection, job or disk of one server that needs attention.</summary>
/// <param name="Problem">The thing that stands, and why.</param>
/// <param name="Advice">The next step for an operator.</param>
/// <param name="Outbox">The stream whose messages wait because of it; null for none.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ServerTrouble")]
public sealed record ServerTrouble([property: Id(0)] string Problem, [property: Id(1)] string Advice, [property: Id(2)] string? Outbox = null)
{
    /// <summary>The stream whose page shows more; null for none.</summary>
    [Id(3)] public string? Stream { get; init; }

    /// <summary>The page of the dashboard that shows more, if no stream does; null for none.</summary>
    [Id(4)] public string? Page { get; init; }
}

/// <summary>Finds the troubles of the server in this process, without a call to another.</summary>
public interface IServerTroubles
{
    ServerTrouble[] List();
}

/// <summary>The connections of a gateway process that need attention.</summary>
/// <param name="Name">Its server name.</param>
/// <param name="Troubles">At least one.</param>
[GenerateSerializer, Immutable, Alias("Bayou.GatewayTroubles")]
public sealed record GatewayTroubles([property: Id(0)] string Name, [property: Id(1)] ServerTrouble[] Troubles);

/// <summary>Only a gateway process has this service.</summary>
public interface IGatewayTroubles
{
    /// <summary>Null if all is well.</summary>
    GatewayTroubles? Find();
}

/// <summary>Bytes in a data directory.</summary>
/// <param name="Messages">The segments with the messages, and their indexes.</param>
/// <param name="Journal">The files through which writes pass.</param>
/// <param name="Ballast">Space that is reserved for a full disk.</param>
/// <param name="Other">Checkpoints, files that are being copied, and damaged ones that were set aside.</param>
/// <param name="Free">Space that the disk has left.</param>
[GenerateSerializer, Immutable, Alias("Bayou.DiskUsage")]
public sealed record DiskUsage(
    [property: Id(0)] long Messages, [property: Id(1)] long Journal, [property: Id(2)] long Ballast, [property: Id(3)] long Other, [property: Id(4)] long Free);
