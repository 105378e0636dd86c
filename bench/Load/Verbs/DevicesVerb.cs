using System.CommandLine;
using Bayou.Load.Mqtt;
using Bayou.Load.Nats;

namespace Bayou.Load.Verbs;

/// <summary>Leaves many MQTT sessions on a server, for its memory. Then some of their devices come back at once, and each fetches a command.</summary>
public sealed class DevicesVerb
{
    private const int ReadBuffer = 256;
    private const int Window = 1000;

    private readonly HoldOptions _options = new(count: 100_000);
    private readonly Option<int> _back = new("--back") { Description = "Devices that come back at once", DefaultValueFactory = _ => 10_000 };
    private readonly string _run = UniqueName.Token();

    public static Command Create()
    {
        var verb = new DevicesVerb();
        var command = new Command("mqtt-devices", "Leave MQTT sessions at the MQTT port, and bring devices back; prints time and the server's memory");
        verb._options.AddTo(command, usesStan: false);
        command.Options.Add(verb._back);
        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        var (memory, count) = (new MemoryLog(_options.BindProcesses(parse)), parse.GetValue(_options.Count));
        memory.Print("before");
        foreach (var devices in Enumerable.Range(0, count).Chunk(Window))
        {
            Visit(parse, devices, static device => MqttConnection.Subscribe(device, qos: 1), expected: 0x90);
        }

        memory.Print($"{count:N0} sessions");
        Thread.Sleep(_options.BindHold(parse));
        memory.Print("after holding them");

        int[] back = [.. Enumerable.Range(0, Math.Min(count, parse.GetValue(_back)))];
        using var commander = new MqttConnection(_options.BindServer(parse), _run, isClean: true, _options.BindTimeout(parse));
        commander.Expect(MqttConnection.ConnAck);
        foreach (var devices in back.Chunk(Window))
        {
            commander.Send([.. devices.SelectMany(device => MqttConnection.Publish(NameOf(device), qos: 1, "command"u8.ToArray()))]);
            Array.ForEach(devices, _ => commander.Expect(MqttConnection.PubAck));
        }

        memory.Print($"{back.Length:N0} commands wait");
        Visit(parse, back, static _ => [], expected: 0x30);
        memory.Print($"{back.Length:N0} devices have come back, and have their commands");
        return 0;
    }

    private string NameOf(int device) => $"{_run}/{device}";

    /// <summary>Connects devices all at once, sends a packet for each, and waits until each has got one.</summary>
    private void Visit(ParseResult parse, int[] devices, Func<string, byte[]> packet, byte expected)
    {
        var (server, timeout, connections) = (_options.BindServer(parse), _options.BindTimeout(parse), new List<MqttConnection>());
        try
        {
            foreach (var name in devices.Select(NameOf))
            {
                connections.Add(new MqttConnection(server, name, isClean: false, timeout, ReadBuffer));
                connections[^1].Send(packet(name));
            }

            foreach (var connection in connections)
            {
                connection.Expect(MqttConnection.ConnAck);
                connection.Expect(expected);
            }
        }
        finally
        {
            connections.ForEach(static connection => connection.Dispose());
        }
    }
}
