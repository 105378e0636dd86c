using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>Sends an account's requests to the JetStream of a hub. None is repeated: a failure ends a device's connection, or a sweep. Any thread.</summary>
internal sealed class HubApi : IInternalSubscriber, IDisposable
{
    private readonly string _inbox;
    private readonly AwaitedReplies<string, ReceivedMessage> _waiting = new();
    private readonly InternalPublishers _publishers;
    private readonly IDisposable _replies;
    private readonly Lazy<IDisposable> _listening;
    private readonly TimeProvider _time;
    private readonly string _domain;
    private readonly string _notices;
    private TaskCompletionSource _noticed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _count;

    /// <param name="account">The account at the leaf.</param>
    /// <param name="domain">The domain of the hub.</param>
    /// <param name="prefix">The beginning of the leaf's own subjects. Answers come there too, since any device may subscribe to an inbox.</param>
    /// <param name="time">The clock for timeouts.</param>
    public HubApi(Account account, string domain, string prefix, TimeProvider time)
    {
        (_publishers, _domain, _time) = (new InternalPublishers(account.Router), domain, time);
        (_inbox, _notices) = ($"{prefix}reply.{Chance.SecretHex(16)}.", $"{prefix}logged");
        _replies = account.Router.SubscribeWithImports(Encoding.ASCII.GetBytes(_inbox + "*"), this);
        _listening = new(() => account.Router.SubscribeWithImports(Encoding.ASCII.GetBytes(_notices), this));
    }

    /// <summary>Completes with the next <see cref="Notify"/> at a server of the leaf.</summary>
    public Task Noticed => Volatile.Read(ref _noticed).Task;

    /// <summary>Whether a server of the leaf has called <see cref="Listen"/>.</summary>
    public bool HasListener => _publishers.HasSubscriber(_notices);

    /// <summary>Subscribes to the notices, once the streams are known.</summary>
    public void Listen() => _ = _listening.Value;

    public void Notify() => _publishers.SendWithHeaders(_notices, headers: [], payload: []);

    /// <summary>Sends a request such as <c>STREAM.INFO.NAME</c>, and returns its answer, which may be a refusal.</summary>
    public async Task<JsonNode> AskAsync(string request, JsonObject body) => Parse(await RequestAsync(request, body));

    /// <summary>The same for an answer that is no JSON, and may come in several messages.</summary>
    public Task<ReceivedMessage> RequestAsync(string request, JsonObject body, Func<ReceivedMessage, bool>? isFinal = null) =>
        SendAsync(Encoding.UTF8.GetBytes($"$JS.{_domain}.API.{request}"), headers: [], Encoding.UTF8.GetBytes(body.ToJsonString()), isFinal);

    /// <summary>Publishes a message before it returns, so that messages keep their order, and waits for the ack.</summary>
    public async Task<JsonNode> PublishAsync(byte[] subject, byte[] headers, byte[] payload) => Parse(await SendAsync(subject, headers, payload));

    public MqttException Failure(string text) => new(ReasonCode.ServerUnavailable, $"the JetStream of domain {_domain} {text}");

    public void Dispose()
    {
        _replies.Dispose();
        _listening.Value.Dispose();
    }

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        if (Ascii.Equals(message.Subject, _notices))
        {
            Interlocked.Exchange(ref _noticed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        }
        else
        {
            _waiting.Answer(Encoding.UTF8.GetString(message.Subject), new(Subject: [], ReplyTo: [], message.Headers.ToArray(), message.Payload.ToArray()));
        }
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each answer is handed over on arrival.
    }

    private JsonNode Parse(ReceivedMessage answer) =>
        answer.Payload is [(byte)'{', ..] && !HeaderBlock.HasStatus(answer.Headers) ? JsonNode.Parse(answer.Payload)! : throw Failure("is out of reach");

    private async Task<ReceivedMessage> SendAsync(byte[] subject, byte[] headers, byte[] payload, Func<ReceivedMessage, bool>? isFinal = null)
    {
        var inbox = _inbox + Interlocked.Increment(ref _count).ToString(CultureInfo.InvariantCulture);
        using var awaited = _waiting.Expect(inbox, isFinal);
        var publisher = _publishers.Rent();
        var replyTo = Encoding.ASCII.GetBytes(inbox);
        var outcome = publisher.Publish(new PublishedMessage { Subject = subject, ReplyTo = replyTo, Headers = headers, Payload = payload });
        publisher.FlushSoon();
        _publishers.Return(publisher);
        try
        {
            return outcome.ReceiverCount > 0 ? await awaited.Reply.WaitAsync(PublishBacklog.Timeout, _time) : throw Failure("is out of reach");
        }
        catch (TimeoutException)
        {
            throw Failure("does not answer");
        }
    }
}
