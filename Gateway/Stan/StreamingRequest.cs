using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Google.Protobuf;

namespace Bayou.Gateway.Stan;

/// <summary>A request as it arrived.</summary>
/// <param name="publisher">The connection that the request came over.</param>
/// <param name="connection">The state of the request's client on that connection.</param>
/// <param name="replyTo">Subject for the answer; empty for none.</param>
/// <param name="payload">A copy of the request's bytes.</param>
/// <param name="replies">Sends the answer.</param>
/// <param name="limit">The request's time limit.</param>
internal sealed class StreamingRequest(
    IPublisher publisher, StanConnection connection, string replyTo, byte[] payload, InternalPublishers replies, RequestLimit limit) : IDisposable
{
    private bool _isAnswered;

    public StanConnection Connection => connection;

    public RequestSender Sender { get; } = RequestSender.Of(publisher);

    /// <summary>Whether the request has come through an import. The server of that import, which may be another one, adds a header.</summary>
    public bool IsOfOtherAccount { get; init; }

    public byte[] Payload => payload;

    public bool IsOfLeaf => publisher.Kind is ConnectionKind.Leaf or ConnectionKind.SuperCluster;

    /// <summary>Cancelled when the server should stop working on the request; its client is told that it failed.</summary>
    public CancellationToken GivenUp => limit.Reached;

    /// <summary>The time until the request is overdue.</summary>
    public TimeSpan TimeLeft => limit.Left;

    /// <summary>Whether the sender does not wait for the answer any more.</summary>
    public bool IsAbandoned => replyTo.Length > 0 && !replies.Reaches(replyTo);

    /// <summary>
    /// Whether the sender may have the server publish to a subject. The server has all rights, so a restricted user must not aim it at a stream or an imported
    /// service to which it may not publish itself. The usual inboxes pass even if a stream captures them. Another account gets only those.
    /// </summary>
    public bool MayNameInbox(string subject) => StanNames.IsInbox(subject)
        && (subject.StartsWith("_INBOX", StringComparison.Ordinal) || (!IsOfOtherAccount
            && (!Sender.IsRestricted || !replies.ReachesServer(subject) || Sender.Permissions?.Grants(Encoding.UTF8.GetBytes(subject)) == true)));

    /// <summary>Sends the answer, unless the request is already answered.</summary>
    public void Answer(IMessage answer)
    {
        if (!_isAnswered)
        {
            _isAnswered = true;
            replies.Send(Encoding.UTF8.GetBytes(replyTo), replyTo: [], answer.ToByteArray());
        }
    }

    /// <summary>Completes when the answer is sure to reach the client before anything that other servers send from now on.</summary>
    public Task SettleAsync() => publisher.SettleAsync().WaitAsync(GivenUp);

    public void Dispose() => limit.Dispose();
}

/// <summary>
/// The sender of a request, with the sessions and channels that it may name. This needs its own check: permissions apply to NATS subjects, but sessions and
/// channels are named in the payload. Unrestricted clients may name any, and so may the clients of a server that does not say who they are.
/// </summary>
/// <param name="User">The name or key that the sender logged in with; empty for none.</param>
/// <param name="Permissions">The sender's permissions; null if it is unrestricted, or another server has checked them.</param>
internal readonly record struct RequestSender(string User, IPublishRights? Permissions)
{
    /// <summary>Whether the sender is barred from other users' sessions. A leaf is not, since clients move between it and the hub with theirs.</summary>
    public bool IsRestricted { get; private init; } = Permissions is not null;

    /// <summary>The sender of the message that the publisher's read loop is dispatching.</summary>
    public static RequestSender Of(IPublisher publisher) => publisher is Connection { PassedUser: { } user }
        ? new(user.Name, Permissions: null) { IsRestricted = user.IsRestricted }
        : new(publisher.User ?? "", publisher.StreamingRights) { IsRestricted = publisher.Rights is not null };

    /// <summary>The user if the sender <see cref="IsRestricted"/>; else null.</summary>
    public string? RestrictedUser => IsRestricted ? User : null;

    /// <summary>Whether the sender may change a session. A restricted sender may change only its own user's sessions and those without an owner.</summary>
    public bool MayChange(GatewaySession session) => session.IsOpenTo(RestrictedUser);

    /// <summary>Whether the sender may subscribe to a channel by a request to <paramref name="requestSubject"/>.</summary>
    public bool MaySubscribe(string requestSubject, string channel) =>
        Permissions is null || Permissions.AllowNaming(Encoding.UTF8.GetBytes(requestSubject), Encoding.UTF8.GetBytes($"{requestSubject}.{channel}"));
}
