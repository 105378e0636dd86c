using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// Requests of the client to NATS services. A service answers on the reply subject and knows nothing of correlation data. So a request that has some gets a
/// reply subject of this connection, which adds the data to the answer and delivers it on the response topic.
/// </summary>
internal sealed partial class MqttConnection
{
    /// <summary>The newest requests that can be answered.</summary>
    private const int MaxRequests = 4096;

    /// <summary>A request whose response topic and correlation data are longer is answered without the data.</summary>
    private const int MaxRequestBytes = 1024;

    /// <summary>Room in a service's control line for what stands beside the subject of its answer.</summary>
    private const int AnswerLineBytes = 32;

    private OpenRequests? _requests;

    void ISessionOwner.Reply(string request, in PublishedMessage message)
    {
        if (Volatile.Read(ref _requests)?.Find(request) is not { ResponseSubject: { } subject, Correlation: { } correlation })
        {
            return;
        }

        var line = HeaderBlock.Line(MqttHeaders.Correlation, MessageProperties.ToBase64(correlation));
        var headers = HeaderBlock.Rewrite(message.Headers, line, "Nmqtt-Correlation:");
        var reply = new PublishedMessage { Subject = subject, Headers = headers, Payload = message.Payload };
        var identifiers = _session!.FindCandidates(subject).ToArray().Where(one => !one.IsInbox && one.Matches(subject))
            .Select(static one => one.Record.Identifier).Distinct();
        foreach (var identifier in Connection.Permissions?.AllowDelivery(reply) != false ? identifiers : [])
        {
            _output!.Flush(_output.Settle(_output.Pass(reply, isRetained: false, identifier)));
        }
    }

    /// <summary>
    /// Passes a message on so that the client can answer it. It is told the response topic in the header, and not the reply subject, unless a service
    /// import has made that subject: the topic then belongs to another account.
    /// </summary>
    private AppendResult PassAnswerable(in PublishedMessage message, bool isRetained, int identifier)
    {
        if (message.ReplyTo.StartsWith("_R_."u8))
        {
            var headers = message.Headers.IsEmpty ? [] : HeaderBlock.Rewrite(message.Headers, "", "Nmqtt-Reply:");
            return _output!.Pass(message with { Headers = headers }, isRetained, identifier);
        }

        if (Connection.Permissions is { } permissions && HeaderBlock.Find(message.Headers, MqttHeaders.Reply) is { IsEmpty: false } response
            && !response.SequenceEqual(message.ReplyTo))
        {
            // The delivery is allowed already. This notes the subject for allow_responses.
            permissions.AllowDelivery(message with { ReplyTo = response });
        }

        return _output!.Pass(message, isRetained, identifier);
    }

    private byte[]? ReplySubjectOf(in ConnectionProperties properties)
    {
        var subject = properties.ResponseSubject!;
        if (properties.Correlation is { } correlation && subject.Length + correlation.Length <= MaxRequestBytes && Chance.SecretHex(16) is var request
            && _account!.Owners.ReplySubjectOf(_key!, request, subject) is var own && own.Length <= _maxSubjectBytes - AnswerLineBytes)
        {
            LazyInitializer.EnsureInitialized(ref _requests).Add(request, properties);
            return own;
        }

        return subject.Length > _maxSubjectBytes || IsReserved(subject) || SubjectRules.IsReservedReply(subject) ? null : subject;
    }

    private sealed class OpenRequests
    {
        private readonly Lock _gate = new();
        private readonly Dictionary<string, ConnectionProperties> _byName = new(StringComparer.Ordinal);
        private readonly Queue<string> _names = new();

        public void Add(string name, ConnectionProperties request)
        {
            lock (_gate)
            {
                if (_names.Count == MaxRequests)
                {
                    _byName.Remove(_names.Dequeue());
                }

                _names.Enqueue(name);
                _byName[name] = request;
            }
        }

        public ConnectionProperties Find(string name)
        {
            lock (_gate)
            {
                return _byName.GetValueOrDefault(name);
            }
        }
    }
}
