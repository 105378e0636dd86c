using System.Text;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;
using Google.Protobuf;

namespace Bayou.Gateway.Stan;

/// <summary>A request as it arrived.</summary>
/// <param name="publisher">Over which it came.</param>
/// <param name="connection">What is kept for its client there.</param>
/// <param name="replyTo">Where the answer goes; empty for none.</param>
/// <param name="payload">A copy of its bytes.</param>
/// <param name="replies">Sends the answer.</param>
/// <param name="limit">The time that it gets.</param>
internal sealed class StreamingRequest(
    Connection publisher, StanConnection connection, string replyTo, byte[] payload, InternalPublishers replies, RequestLimit limit) : IDisposable
{
    private bool _isAnswered;

    public StanConnection Connection => connection;

    public RequestSender Sender { get; } = RequestSender.Of(publisher);

    public byte[] Payload => payload;

    /// <summary>Cancelled when the server should stop working on the request; its client is told that it failed.</summary>
    public CancellationToken GivenUp => limit.Reached;

    /// <summary>Whether the sender does not wait for the answer any more.</summary>
    public bool IsAbandoned => replyTo.Length > 0 && !replies.Reaches(replyTo);

    /// <summary>Answers it, unless that was done before.</summary>
    public void Answer(IMessage answer)
    {
        if (!_isAnswered)
        {
            _isAnswered = true;
            replies.Send(Encoding.UTF8.GetBytes(replyTo), replyTo: [], answer.ToByteArray());
        }
    }

    /// <summary>Completes when the answer is ahead of all that other servers send to the client from now on.</summary>
    public Task SettleAsync() => publisher.SettleAsync().WaitAsync(GivenUp);

    public void Dispose() => limit.Dispose();
}

/// <summary>
/// Sender of a request, with the sessions and channels that it may name there: permissions are about NATS subjects, and these stand in the message. A client
/// without restrictions may name all of them, and so may those of other servers, of whom nothing is known here.
/// </summary>
/// <param name="User">The name or key that it logged in with; empty for none.</param>
/// <param name="Permissions">What it may do; null for everything.</param>
internal readonly record struct RequestSender(string User, ConnectionPermissions? Permissions)
{
    public static RequestSender Of(Connection publisher) =>
        publisher is ClientConnection client ? new(client.Options.Login ?? "", client.Permissions) : new("", Permissions: null);

    /// <summary>Whether sessions of other users are none of its business.</summary>
    public bool IsRestricted => Permissions is not null;

    /// <summary>Its user if it <see cref="IsRestricted"/>; else null.</summary>
    public string? RestrictedUser => IsRestricted ? User : null;

    /// <summary>Whether the sender may change a session. A restricted sender may change only its own user's sessions and those without an owner.</summary>
    public bool MayChange(GatewaySession session) => session.IsOpenTo(RestrictedUser);

    /// <summary>Whether it may subscribe to a channel by a request to <paramref name="requestSubject"/>.</summary>
    public bool MaySubscribe(string requestSubject, string channel) =>
        Permissions is null || Permissions.AllowNaming(Encoding.UTF8.GetBytes(requestSubject), Encoding.UTF8.GetBytes($"{requestSubject}.{channel}"));
}
