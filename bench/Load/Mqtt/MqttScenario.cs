using System.Buffers;
using System.Buffers.Binary;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;
using Bayou.Load.Reporting;
using Bayou.Load.Scenarios;

namespace Bayou.Load.Mqtt;

/// <summary>
/// MQTT publishers, and subscribers that each receive everything or divide it by a shared subscription. With QoS 1 a publisher waits for each
/// acknowledgement, as a sensor does.
/// </summary>
public sealed class MqttScenario(Workload workload, int qos, bool isShared = false) : IScenario
{
    /// <summary>Brokers drop messages of QoS 0 for a subscriber that is far behind.</summary>
    private const int MostBytesAhead = 4 << 20;

    public Workload Workload => workload;

    public static IEnumerable<ScenarioCommand> Commands() =>
    [
        Command("mqtt-pubsub", "MQTT with QoS 0; --server names the MQTT port", new WorkloadOptions(1_000_000, size: 16, subscribers: 1, areStored: false), 0),
        Command("mqtt-acked", "MQTT with QoS 1, one open publish each", new WorkloadOptions(50_000, publishers: 100, subscribers: 1, areStored: false), 1),
        new(
            "mqtt-shared", "As mqtt-acked, with subscribers that divide the messages by a shared subscription",
            new WorkloadOptions(50_000, publishers: 100, subscribers: 3, areStored: false), [], (_, workload) => new MqttScenario(workload, 1, isShared: true)),
    ];

    public IScenario With(Workload other) => new MqttScenario(other, qos, isShared);

    public RunResult Run(RunContext context)
    {
        using var crew = context.CreateCrew(workload.Timeout);
        var (topic, connections, gates) = ($"load/{UniqueName.Token()}", new List<MqttConnection>(), new List<Gate>());
        var (counts, sharedCheck) = (new long[workload.Publishers], new OrderCheck(workload.Publishers, workload.SizeBytes, isOrdered: false));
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

                if (isShared)
                {
                    connection.Send([.. MqttConnection.Subscribe($"$share/load/{topic}/+", qos), .. MqttConnection.Subscribe(topic, qos: 0)]);
                    connection.Expect(0x90);
                    connection.Expect(0x90);
                    crew.Add(() => ReceiveShare(connection, sharedCheck, topic));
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
            var (count, copies) = (counts.Sum(), isShared ? Math.Min(1, workload.Subscribers) : workload.Subscribers);
            return new RunResult([new("published", count / meter.Elapsed.TotalSeconds, "msg/s"), .. meter.CostPerMessage(count * (1 + copies))]);
        }
        finally
        {
            connections.ForEach(static connection => connection.Dispose());
        }
    }

    private static ScenarioCommand Command(string name, string description, WorkloadOptions options, int qos) =>
        new(name, description, options, [], (_, workload) => new MqttScenario(workload, qos));

    /// <summary>The member that gets the last message tells all members, itself too, by a message of QoS 0 on <paramref name="endTopic"/>.</summary>
    private static void ReceiveShare(MqttConnection connection, OrderCheck check, string endTopic)
    {
        var answers = new ArrayBufferWriter<byte>();
        for (var hasEnded = false; !hasEnded;)
        {
            connection.Fill();
            lock (check)
            {
                while (connection.TryReceive(out var first, out var body))
                {
                    if ((first & 6) == 0)
                    {
                        hasEnded = true;
                        continue;
                    }

                    body = body[(2 + BinaryPrimitives.ReadUInt16BigEndian(body))..];
                    answers.Write([MqttConnection.PubAck, (byte)2, body[0], body[1]]);
                    check.Accept(body[2..]);
                    if (check.IsComplete)
                    {
                        answers.Write(MqttConnection.Publish(endTopic, qos: 0, payload: []));
                    }
                }
            }

            connection.Send(answers.WrittenSpan);
            answers.ResetWrittenCount();
        }
    }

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
