using System.Text;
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
