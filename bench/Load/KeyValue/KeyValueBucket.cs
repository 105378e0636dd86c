using Bayou.Load.JetStream;
using Bayou.Load.Logs;
using Bayou.Load.Nats;
using Bayou.Load.Scenarios;

namespace Bayou.Load.KeyValue;

/// <summary>A key-value bucket as durable log: its publishers put values, its subscribers watch.</summary>
public sealed class KeyValueBucket : IDurableLog
{
    private readonly JetStreamApi _api;
    private readonly KeySpread _keys;

    /// <summary>Creates it, under a name that no other run uses unless it is given one.</summary>
    public KeyValueBucket(Crew crew, KeySpread keys, string storage, int replicas, string? name = null)
    {
        (_api, _keys, Name) = (new JetStreamApi(crew.Connect("load-api")), keys, name ?? "load-" + UniqueName.Token());
        _api.CreateBucket(StreamOf(Name), $"$KV.{Name}.>", storage, replicas);
    }

    public string Name { get; }

    public static string StreamOf(string bucket) => "KV_" + bucket;

    /// <summary>Beginning of the subjects of all keys.</summary>
    public static string SubjectsOf(string bucket) => $"$KV.{bucket}.{KeySpread.Prefix}";

    public IPublishPort OpenPublisher(Crew crew, int index, Workload workload) =>
        new JetStreamPublishPort(crew.Connect($"load-put-{index}"), SubjectsOf(Name), workload.CreatePayload(), _keys);

    public ISubscribePort OpenSubscriber(Crew crew, int index, LogStart start)
    {
        var connection = crew.Connect($"load-watch-{index}");
        var inbox = UniqueName.Inbox();
        connection.Subscribe(inbox);
        connection.RoundTrip();
        _api.CreateWatcher(StreamOf(Name), inbox, fromFirst: start == LogStart.First);
        return new KeyValueWatchPort(connection);
    }

    public void Delete() => _api.DeleteStream(StreamOf(Name));
}
