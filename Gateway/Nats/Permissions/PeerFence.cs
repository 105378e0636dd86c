using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Permissions;

/// <summary>The subjects of the services that both ends of a connection may have, so that a client is answered by one of them only.</summary>
/// <param name="keptIn">Messages that do not go to the other server.</param>
/// <param name="keptOut">Messages that are not taken from it.</param>
internal sealed class PeerFence(IReadOnlyList<string> keptIn, IReadOnlyList<string> keptOut)
{
    public static readonly string[] OfJetStream = ["$JS.API.>", .. DomainSubjects.Buckets];

    /// <summary>Subjects by which the servers of a nats-server cluster run their JetStream.</summary>
    public static readonly string[] OfJetStreamCluster = ["$JSC.>", "$NRG.>"];

    /// <summary>The same without <c>$JSC.R.&gt;</c>, where mirrors and sources of any account get the answers of their origins.</summary>
    public static readonly string[] OfJetStreamClusterButAnswers = ["$JSC.ACK.>", "$JSC.ARU.>", "$JSC.CI.>", "$JSC.SI.>", "$JSC.SYNC.>", "$NRG.>"];

    private readonly bool _areAllReserved = keptOut.All(static pattern => pattern[0] is '$' or '_');

    public SubjectPatterns KeptIn { get; } = new(keptIn);

    public SubjectPatterns KeptOut { get; } = new(keptOut);

    /// <summary>Messages that go to the other server only from an outbox.</summary>
    public SubjectPatterns Forwarded { get; init; } = new([]);

    /// <summary>The subjects of requests to this server's NATS Streaming.</summary>
    public static string[] OfChannels(StreamingOptions? streaming) => streaming is { ClusterId: var id, DiscoverPrefix: var discover }
        ? [$"_STAN.*.{id}", $"_STAN.*.{id}.>", $"{discover}.{id}", $"{discover}.{id}.pings", $"_INBOX.bayou.{id}.*"]
        : [];

    /// <summary>Spares most messages the search: false if no pattern begins like their subject.</summary>
    public bool MayKeepOut(byte first) => first is (byte)'$' or (byte)'_' || !_areAllReserved;
}
