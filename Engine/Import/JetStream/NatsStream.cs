using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>A stream in the store of a nats-server.</summary>
/// <param name="Account">The name of its account; <c>$G</c> on a server without accounts.</param>
/// <param name="Name">Its name in that account.</param>
/// <param name="Description">Its settings.</param>
/// <param name="Messages">Null for a stream whose messages were in memory, or are on a server that is left out.</param>
/// <param name="Consumers">Its consumers.</param>
public sealed record NatsStream(string Account, string Name, Description Description, StreamMessages? Messages, IReadOnlyList<NatsConsumer> Consumers)
{
    public bool IsEncrypted { get; init; }

    public bool IsReplicated => Description.Config.Number("num_replicas") > 1;

    /// <summary>The server of a cluster from which the messages come; empty for a server alone.</summary>
    public string Server { get; init; } = "";

    /// <summary>The ids of the servers of a cluster that had its replicas.</summary>
    public IReadOnlyList<string> Peers { get; init; } = [];

    public override string ToString() => $"{Account} > {Name}";
}

/// <summary>A consumer in the store of a nats-server.</summary>
/// <param name="Name">Its name in its stream.</param>
/// <param name="Description">Its settings.</param>
/// <param name="Progress">Null if no file has it, so that the consumer begins where its settings say.</param>
public sealed record NatsConsumer(string Name, Description Description, ConsumerFile? Progress);
