using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The outcome of a handshake: who is at the other end, and what may pass. The same for both sides, whichever has dialed.</summary>
internal sealed record LeafTerms
{
    private const int MaxOriginBytes = 255;

    /// <summary>The account on this server.</summary>
    public required Account Account { get; init; }

    public required string ServerId { get; init; }

    public required string ServerName { get; init; }

    /// <summary>The other server's cluster; empty for none.</summary>
    public required string Cluster { get; init; }

    /// <summary>The other server's JetStream domain; empty for none.</summary>
    public required string Domain { get; init; }

    /// <summary>The account on the other server; empty if it does not say.</summary>
    public required string RemoteAccount { get; init; }

    public required bool HasJetStream { get; init; }

    /// <inheritdoc cref="LeafConnect.AsksApi"/>
    public bool AsksApi { get; init; }

    /// <summary>Whether a server that this one has dialed has no domain, and answers requests to <c>$JS.API</c>, as each nats-server does.</summary>
    public bool ServesApi { get; init; }

    /// <summary>Whether a server that this one has dialed is a nats-server.</summary>
    public bool IsNatsServer { get; init; }

    /// <summary>Whether the other server is the hub.</summary>
    public required bool IsHub { get; init; }

    public required bool IsIsolated { get; init; }

    public required bool TakesHeaders { get; init; }

    public required int Protocol { get; init; }

    /// <summary>The <c>max_payload</c> of a server that this one has dialed, which holds for all its users; 0 if it names none.</summary>
    public int ServerPayloadBytes { get; init; }

    /// <summary>Messages that may go to the other server.</summary>
    public required SubjectPermissions Sent { get; init; }

    /// <summary>Messages that may come from it, as the subjects to publish to.</summary>
    public required UserPermissions Received { get; init; }

    /// <summary>
    /// Subjects that are sent to the other server through an outbox. They are not accepted from it, or the outbox would send its own messages back.
    /// </summary>
    public IReadOnlyList<string> Forwarded { get; init; } = [];

    /// <summary>
    /// The name by which routes know the other side: its cluster, or else its server. It keeps messages from returning there through another server.
    /// </summary>
    public byte[] Origin => Encoding.UTF8.GetBytes(Array.Find([Cluster, ServerName, ServerId], IsWord) ?? ServerIdentity.NewName());

    /// <summary>Whether a name can be one argument of a line.</summary>
    public static bool IsWord(string name) =>
        name.Length > 0 && Encoding.UTF8.GetByteCount(name) <= MaxOriginBytes && !name.Any(static one => char.IsWhiteSpace(one) || char.IsControl(one));

    /// <summary>Whether a nats-server would make one JetStream of both sides: they share the system account, and have the same domain or none.</summary>
    public bool ExtendsJetStream(GatewayOptions options) =>
        IsOfSameJetStream(options) && (Domain.Length > 0 || (options.JetStream.IsEnabled && HasJetStream));

    /// <summary>
    /// Like <see cref="ExtendsJetStream"/>, but assumes that the other side has JetStream, since a dialing nats-server does not report that for this account.
    /// </summary>
    public bool IsOfSameJetStream(GatewayOptions options) => Account.Name == options.SystemAccount && Domain == (options.JetStream.Domain ?? "");

    /// <summary>
    /// The rules of the connection. Each side keeps its JetStream API and its buckets, which the other reaches by their domain. Requests for this server's NATS
    /// Streaming stay here, since the other side may have the same cluster id. They come from leaves, but not from a hub, which may have such a server too.
    /// </summary>
    public LeafRules ToRules(GatewayOptions options, StreamingOptions? streaming, bool hasDialed)
    {
        var jetStream = Account.Name == options.SystemAccount ? [.. PeerFence.OfJetStream, .. PeerFence.OfJetStreamCluster]
            : options.DefaultDomains.GetValueOrDefault(Account.Name) is "" ? []
            : PeerFence.OfJetStream;
        string[] domain = options.JetStream is { IsEnabled: true, Domain: { } own } ? [DomainSubjects.PrefixOf(own) + ">"] : [];
        var channels = PeerFence.OfChannels(streaming);
        var keptOut = IsHub ? [.. jetStream, .. channels, .. Forwarded] : MayUseOwnJetStream(options) ? [] : jetStream;
        var fence = new PeerFence([.. jetStream, .. domain, .. channels], keptOut)
        {
            Forwarded = new SubjectPatterns(Forwarded),
        };
        return new LeafRules(Sent, Received, fence, hasDialed, isHubStrict: IsHub && IsNatsServer);
    }

    /// <summary>
    /// Whether a leaf may send requests to this server's JetStream without naming a domain, since there is none to name. As in nats-server, the leaf decides
    /// whether it does, by an empty <c>default_js_domain</c>. One with its own JetStream may only for its outbox.
    /// </summary>
    public bool MayUseOwnJetStream(GatewayOptions options) => !IsHub && (!HasJetStream || AsksApi)
        && options.JetStream is { IsEnabled: true, Domain: null } && Account.HasJetStream && Account.Name != options.SystemAccount;
}
