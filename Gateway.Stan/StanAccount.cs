using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Stan;

/// <summary>Parts of this gateway that serve NATS Streaming's clients of one account.</summary>
/// <param name="Keys">Names that the cluster has for theirs.</param>
/// <param name="Router">Their subjects.</param>
/// <param name="Sessions">Their sessions.</param>
/// <param name="Replies">Sends them answers.</param>
/// <param name="Deliveries">Brings them messages.</param>
/// <param name="Requests">Asks them whether they are there.</param>
internal sealed record StanAccount(
    StanKeys Keys, SubjectRouter Router, SessionCache Sessions, InternalPublishers Replies, StanDeliveries Deliveries, InboxRequests Requests);
