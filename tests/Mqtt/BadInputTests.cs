using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A packet that breaks a rule ends its connection and no other (4.8.0-1; 4.13.1-1). Cases have the numbers of their rules.</summary>
public sealed class BadInputTests(SharedServer server)
{
    private static readonly Dictionary<string, (byte[] Packet, int Reason)> Packets = new()
    {
        ["1.5.3-1 not UTF-8"] = (Packet(0x30, [.. Binary([0xED, 0xA0, 0x80]), 0]), 0x81),
        ["1.5.3-2, 4.7.3-2 null character"] = (Packet(0x30, [.. Text("a\0b"), 0]), 0x81),
        ["2.2.2-2, 3.6.1-1 flags of PUBREL"] = (Packet(0x60, Two(1)), 0x81),
        ["3.8.1-1 flags of SUBSCRIBE"] = (Packet(0x80, [.. Two(1), 0, .. Text("a"), 0]), 0x81),
        ["3.10.1-1 flags of UNSUBSCRIBE"] = (Packet(0xA0, [.. Two(1), 0, .. Text("a")]), 0x81),
        ["3.14.1-1 flags of DISCONNECT"] = (Packet(0xE1, []), 0x81),
        ["2.3.1-1 packet id 0"] = (Packet(0x32, [.. Text("a"), 0, 0, 0]), 0x82),
        ["3.1.0-2 second CONNECT"] = (new Hello().Encode(), 0x82),
        ["3.3.1-2 duplicate with QoS 0"] = (Packet(0x38, [.. Text("a"), 0]), 0x81),
        ["3.3.1-4 QoS 3"] = (Packet(0x36, [.. Text("a"), .. Two(1), 0]), 0x81),
        ["3.3.2-2 wildcard in a topic"] = (Packet(0x30, [.. Text("a/+"), 0]), 0x90),
        ["4.7.3-1 empty topic"] = (Packet(0x30, [.. Text(""), 0]), 0x82),
        ["length of five bytes"] = ([0x30, 0x80, 0x80, 0x80, 0x80, 1], 0x81),
        ["more than max_payload"] = ([0x30, .. VarInt(100_001)], 0x95),
        ["topic of 65,535 bytes"] = (Packet(0x30, [.. Text(new string('.', 65_535)), 0]), 0x90),
        ["packet of a server"] = (Packet(0xD0, []), 0x82),
        ["5: 3.8.3-2 SUBSCRIBE without a filter"] = (Packet(0x82, [.. Two(1), 0]), 0x82),
        ["5: 3.10.3-2 UNSUBSCRIBE without a filter"] = (Packet(0xA2, [.. Two(1), 0]), 0x82),
        ["5: 3.8.3-5 reserved options"] = (Packet(0x82, [.. Two(1), 0, .. Text("a"), 0x40]), 0x81),
        ["5: 3.8.3-4 shared and no local"] = (Packet(0x82, [.. Two(1), 0, .. Text("$share/g/a"), 4]), 0x82),
        ["5: 3.3.2-8 alias 0"] = (Packet(0x30, [.. Text("a"), .. Sized([0x23, 0, 0])]), 0x94),
        ["5: 3.3.2-9 alias above the maximum"] = (Packet(0x30, [.. Text("a"), .. Sized([0x23, 0, 65])]), 0x94),
        ["5: 3.3.2-14 wildcard in a response topic"] = (Packet(0x30, [.. Text("a"), .. Sized([0x08, .. Text("#")])]), 0x82),
        ["5: 3.3.4-6 identifier in a publish"] = (Packet(0x30, [.. Text("a"), .. Sized([0x0B, 1])]), 0x82),
        ["5: property twice"] = (Packet(0x30, [.. Text("a"), .. Sized([0x01, 0, 0x01, 0])]), 0x82),
        ["5: session expiry only in DISCONNECT"] = (Packet(0xE0, [0, .. Sized([0x11, .. Four(5)])]), 0x82),
        ["5: 4.12.0-7 AUTH"] = (Packet(0xF0, []), 0x82),
    };

    private static readonly Dictionary<string, byte[]> Beginnings = new()
    {
        ["3.1.0-1 no CONNECT"] = [0xC0, 0],
        ["NATS"] = "CONNECT {}\r\n"u8.ToArray(),
        ["3.1.2-1 name of the protocol"] = Packet(0x10, [.. Text("HTTP"), 4, 2, 0, 0, .. Text("a")]),
        ["3.1.2-3 reserved flag"] = Packet(0x10, [.. Text("MQTT"), 4, 3, 0, 0, .. Text("a")]),
        ["3.1.2-9 no will behind its flag"] = Packet(0x10, [.. Text("MQTT"), 4, 6, 0, 0, .. Text("a")]),
        ["3.1.2-13 QoS without a will"] = new Hello { WillQos = 1 }.Encode(),
        ["3.1.2-14 will with QoS 3"] = new Hello { WillTopic = "a", WillQos = 3 }.Encode(),
        ["3.1.2-15 retain without a will"] = new Hello { IsWillRetained = true }.Encode(),
        ["3.1.2-18 user without its flag"] = Packet(0x10, [.. Text("MQTT"), 4, 2, 0, 0, .. Text("a"), .. Text("user")]),
        ["3.1.2-22 password without a user"] = Packet(0x10, [.. Text("MQTT"), 4, 0x42, 0, 0, .. Text("a"), .. Text("password")]),
        ["silence"] = [0x10],
    };

    public static TheoryData<string> PacketNames => [.. Packets.Keys];

    public static TheoryData<string> BeginningNames => [.. Beginnings.Keys];

    [Theory, MemberData(nameof(PacketNames))]
    public async Task A_wrong_packet_ends_the_connection_with_its_reason(string name)
    {
        foreach (var version in name.StartsWith("5:", StringComparison.Ordinal) ? [5] : (int[])[4, 5])
        {
            using var client = await ConnectAsync(await server.GetPortAsync(), version);
            await client.SendAsync(Packets[name].Packet);
            Assert.Equal(version == 5 ? Packets[name].Reason : null, await client.ExpectEndAsync());
        }
    }

    /// <summary>3.1.4-1, 3.2.0-1.</summary>
    [Theory, MemberData(nameof(BeginningNames))]
    public async Task A_wrong_beginning_gets_no_answer(string name)
    {
        using var client = await OpenAsync(await server.GetPortAsync(), 4);
        await client.SendAsync(Beginnings[name]);
        Assert.Null(await client.ExpectEndAsync());
    }

    /// <summary>3.3.4-7 of version 5.</summary>
    [Fact]
    public async Task More_unreleased_messages_than_the_server_takes_end_the_connection()
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), 5);
        await client.SendAsync([.. Enumerable.Range(1, 1025).SelectMany(id => client.EncodePublish("unreleased", "", qos: 2, id))]);
        for (var id = 1; id <= 1024; id++)
        {
            await client.ExpectAckAsync(PubRec, id);
        }

        Assert.Equal(0x93, await client.ExpectEndAsync());
    }

    [Fact]
    public async Task Damaged_conversations_hurt_no_other_client_and_are_no_fault_of_the_server()
    {
        var (random, topic, login) = (new Random(TestSeed.Value), UniqueName.Next("fuzz"), ("other", "o"));
        using var bystander = await ConnectAsync(await server.GetPortAsync(), new Hello(5) { Login = login });
        await bystander.SubscribeAsync($"{topic}/bystander/is/here", 1);
        for (var round = 0; round < 600; round++)
        {
            using var client = await OpenAsync(server.Port, 4 + (round % 2));
            var hello = (Hello.Lasting(4 + (round % 2)) with { Login = login, WillTopic = $"{topic}/will", WillProperties = [0x02, .. Four(9)] }).Encode();
            byte[] properties = [0x01, 1, 0x02, .. Four(60), 0x08, .. Text("r/1"), 0x09, .. Text("c"), 0x23, .. Two(1), 0x26, .. Text("k"), .. Text("v")];
            byte[] none = round % 2 == 1 ? [0] : [];
            byte[] bytes =
            [
                .. hello,
                .. Packet(0x82, [.. Two(1), .. none, .. Text($"{topic}/{round}"), 2, .. Text($"$share/g/{topic}/{round}"), 1]),
                .. Enumerable.Range(0, 3).SelectMany(qos => client.EncodePublish($"{topic}/{round}", "x", qos, id: 5, flags: qos & 1, properties)),
                .. ((byte[])[PubRel, PubAck, PubRec, PubComp]).SelectMany(static first => Packet(first, Two(1))),
                .. Packet(0xA2, [.. Two(2), .. none, .. Text($"{topic}/{round}")]),
            ];
            for (var changes = random.Next(1, 4); changes > 0; changes--)
            {
                var place = random.Next(round % 5 == 0 ? 0 : hello.Length, bytes.Length);
                bytes[place] = random.GetItems<byte>([0, 1, 0x7F, 0x80, 0xFF, (byte)random.Next(256)], 1)[0];
            }

            await client.SendAsync(bytes);
            client.EndOutput();
            while (await client.ReadAsync() is not null)
            {
                // Any answer is fine, as long as the connection ends.
            }
        }

        using var publisher = await ConnectAsync(server.Port, new Hello { Login = login });
        await publisher.PublishAsync($"{topic}/bystander/is/here", "still served");
        Assert.Equal("still served", await bystander.TakeAsync());
        Assert.DoesNotContain("Exception", (await server.GetAsync()).Log, StringComparison.Ordinal);
    }
}
