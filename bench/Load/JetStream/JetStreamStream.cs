using System.Text;
using Bayou.Load.Logs;
using Bayou.Load.Nats;
using Bayou.Load.Scenarios;

namespace Bayou.Load.JetStream;

/// <summary>A stream as durable log: made for one run and deleted after it.</summary>
public sealed class JetStreamStream : IDurableLog
{
    private readonly JetStreamSettings _settings;
    private readonly JetStreamApi _api;

    public JetStreamStream(Crew crew, JetStreamSettings settings)
    {
        _settings = settings;
        _api = new JetStreamApi(crew.Connect("load-api"));
        _api.CreateStream(Name, Subject, settings);
        if (settings.Replicas > 1)
        {
            _api.AwaitSubject(Subject);
        }
    }

    public string Name { get; } = "load-" + UniqueName.Token();

    public string Subject { get; } = UniqueName.Subject();

    public IPublishPort OpenPublisher(Crew crew, int index, Workload workload) =>
        new JetStreamPublishPort(crew.Connect($"load-pub-{index}"), Subject, workload.CreatePayload());

    public ISubscribePort OpenSubscriber(Crew crew, int index, LogStart start)
    {
        var connection = crew.Connect($"load-sub-{index}");
        var inbox = UniqueName.Inbox();
        connection.Subscribe(inbox);
        connection.RoundTrip();
        var consumer = $"sub-{index}";
        _api.CreateConsumer(Name, consumer, _settings.IsPull ? null : inbox, start == LogStart.First, _settings.MaxInFlight);
        return _settings.IsPull ? OpenPull(connection, consumer, inbox) : new JetStreamSubscribePort(connection, null, 0);
    }

    public void Delete() => _api.DeleteStream(Name);

    private JetStreamSubscribePort OpenPull(NatsConnection connection, string consumer, string inbox)
    {
        var half = Math.Max(1, _settings.PullBatch / 2);
        var body = $"{{\"batch\":{half},\"expires\":300000000000}}";
        var request = PublishOperation.Encode($"$JS.API.CONSUMER.MSG.NEXT.{Name}.{consumer}", inbox, Encoding.UTF8.GetBytes(body));
        connection.Send(request);
        connection.Send(request);
        return new JetStreamSubscribePort(connection, request, half);
    }
}
