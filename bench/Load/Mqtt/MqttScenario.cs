using System.Buffers;
using System.Buffers.Binary;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.Mqtt;

/// <summary>MQTT publishers, and subscribers that each receive everything. With QoS 1 a publisher waits for each acknowledgement, as a sensor does.</summary>
public sealed class MqttScenario(Workload workload, int qos) : IScenario
{
    /// <summary>Brokers drop messages of QoS 0 for a subscriber that is far behind.</summary>
    private const int MostBytesAhead = 4 << 20;

    public Workload Workload => workload;

    public static IEnumerable<ScenarioCommand> Commands() =>
    [
        Command("mqtt-pubsub", "MQTT with QoS 0; --server names the MQTT port", new WorkloadOptions(1_000_000, size: 16, subscribers: 1, areStored: false), 0),
        Command("mqtt-acked", "MQTT with QoS 1, one open publish each", new WorkloadOptions(50_000, publishers: 100, subscribers: 1, areStored: false), 1),
    ];

    public IScenario With(Workload other) => new MqttScenario(other, qos);

    public RunResult Run(RunContext context)
    {
        using var crew = context.CreateCrew(workload.Timeout);
        var (topic, connections, gates) = ($"load/{UniqueName.Token()}", new List<MqttConnection>(), new List<Gate>());
        var counts = new long[workload.Publishers];
        try
        {
            for (var i = 0; i < workload.Subscribers + workload.Publishers; i++)
            {
                var (connection, index) = (new MqttConnection(context.Server, UniqueName.Token(), isClean: true, workload.Timeout), i - workload.Subscribers);
                connections.Add(connection);
                connection.Expect(MqttConnection.ConnAck);
                if (index >= 0)
                {
                    crew.Add(() => counts[index] = Publish(connection, $"{topic}/{index}", index, gates));
                    continue;
                }

                connection.Send(MqttConnection.Subscribe($"{topic}/+", qos));
                connection.Expect(0x90);
                var received = crew.CreateGate();
                gates.Add(received);
                crew.Add(() => Receive(connection, received));
            }

            var meter = context.StartMeter();
            crew.Run();
            return new RunResult(
                [new("published", counts.Sum() / meter.Elapsed.TotalSeconds, "msg/s"), .. meter.CostPerMessage(counts.Sum() * (1 + workload.Subscribers))]);
        }
        finally
        {
            connections.ForEach(static connection => connection.Dispose());
        }
    }

    private static ScenarioCommand Command(string name, string description, WorkloadOptions options, int qos) =>
        new(name, description, options, [], (_, workload) => new MqttScenario(workload, qos));

    private long Publish(MqttConnection connection, string topic, int index, List<Gate> received)
    {
        var (packet, quota) = (MqttConnection.Publish(topic, qos, Payload.Create(workload.SizeBytes)), workload.QuotaOf(index));
        var (batch, number) = (new ArrayBufferWriter<byte>(), 0L);
        for (var isLast = false; !isLast; number++)
        {
            isLast = qos == 0 ? quota.IsLast(number) : quota.IsLastSync(number);
            new Stamp(index, number, isLast).Write(packet.AsSpan(^workload.SizeBytes..));
            batch.Write(packet);
            if (qos == 0 && !isLast && batch.WrittenCount < workload.BatchBytes)
            {
                continue;
            }

            connection.Send(batch.WrittenSpan);
            batch.ResetWrittenCount();
            if (qos > 0)
            {
                connection.Expect(MqttConnection.PubAck);
                continue;
            }

            foreach (var gate in received)
            {
                gate.WaitFor(number - (MostBytesAhead / packet.Length));
            }
        }

        // The answer to a PINGREQ shows that the server has read everything.
        connection.Send([0xC0, 0]);
        connection.Expect(0xD0);
        return number;
    }

    private void Receive(MqttConnection connection, Gate received)
    {
        var (check, acks) = (new OrderCheck(workload.Publishers, workload.SizeBytes), new ArrayBufferWriter<byte>());
        while (!check.IsComplete)
        {
            connection.Fill();
            while (connection.TryReceive(out _, out var body))
            {
                body = body[(2 + BinaryPrimitives.ReadUInt16BigEndian(body))..];
                if (qos > 0)
                {
                    acks.Write([MqttConnection.PubAck, (byte)2, body[0], body[1]]);
                }

                check.Accept(body[(2 * qos)..]);
            }

            connection.Send(acks.WrittenSpan);
            acks.ResetWrittenCount();
            received.Advance(check.Count);
        }
    }
}
