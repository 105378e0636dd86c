using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A packet that breaks a rule ends its connection and no other (v3 4.8.0-1; v5 4.13.1-1). Cases have the numbers of their rules.</summary>
public sealed class BadInputTests(SharedServer server)
{
    /// <summary>Half of a surrogate pair.</summary>
    private static readonly byte[] NoText = Binary([0xED, 0xA0, 0x80]);

    private static readonly Dictionary<string, (byte[] Packet, int Reason)> Packets = new()
    {
        ["not UTF-8: v3 1.5.3-1 3.3.2-1; v5 1.5.4-1 3.3.2-1"] = (Packet(0x30, [.. NoText, 0]), 0x81),
        ["null character: v3 1.5.3-2 4.7.3-2; v5 1.5.4-2 4.7.3-2"] = (Packet(0x30, [.. Text("a\0b"), 0]), 0x81),
        ["control character in a topic"] = (Packet(0x30, [.. Text("a\r"), 0]), 0x81),
        ["non-character in a topic"] = (Packet(0x30, [.. Text("a\uFFFF"), 0]), 0x81),
        ["5: line end in a user property"] = (Packet(0x30, [.. Text("a"), .. Sized([0x26, .. Text("k"), .. Text("v\r\nNats-Rollup: all")])]), 0x81),
        ["5: control character in its name"] = (Packet(0x30, [.. Text("a"), .. Sized([0x26, .. Text("k\u0085"), .. Text("v")])]), 0x81),
        ["5: control character in a response topic"] = (Packet(0x30, [.. Text("a"), .. Sized([0x08, .. Text("r\t")])]), 0x81),
        ["5: control character in a content type"] = (Packet(0x30, [.. Text("a"), .. Sized([0x03, .. Text("t\n")])]), 0x81),
        ["flags of PUBREL: v3 2.2.2-2 3.6.1-1; v5 3.6.1-1"] = (Packet(0x60, Two(1)), 0x81),
        ["flags of SUBSCRIBE: v3 3.8.1-1; v5 3.8.1-1"] = (Packet(0x80, [.. Two(1), 0, .. Text("a"), 0]), 0x81),
        ["flags of UNSUBSCRIBE: v3 3.10.1-1; v5 3.10.1-1"] = (Packet(0xA0, [.. Two(1), 0, .. Text("a")]), 0x81),
        ["flags of DISCONNECT: v3 3.14.1-1; v5 3.14.1-1"] = (Packet(0xE1, []), 0x81),
        ["packet id 0: v3 2.3.1-1"] = (Packet(0x32, [.. Text("a"), 0, 0, 0]), 0x82),
        ["second CONNECT: v3 3.1.0-2; v5 3.1.0-2"] = (new Hello().Encode(), 0x82),
        ["duplicate with QoS 0: v3 3.3.1-2; v5 3.3.1-2"] = (Packet(0x38, [.. Text("a"), 0]), 0x81),
        ["QoS 3: v3 3.3.1-4; v5 3.3.1-4"] = (Packet(0x36, [.. Text("a"), .. Two(1), 0]), 0x81),
        ["wildcard in a topic: v3 3.3.2-2 4.7.1-1; v5 3.3.2-2 4.7.0-1"] = (Packet(0x30, [.. Text("a/+"), 0]), 0x90),
        ["empty topic: v3 4.7.3-1; v5 4.7.3-1"] = (Packet(0x30, [.. Text(""), 0]), 0x82),
        ["length of five bytes"] = ([0x30, 0x80, 0x80, 0x80, 0x80, 1], 0x81),
        ["5: more than max_payload"] = ([0x30, .. VarInt(100_001)], 0x95),
        ["5: too many filters"] = (Packet(0xA2, [.. Two(1), 0, .. Enumerable.Repeat(Text("a"), 100_001).SelectMany(static one => one)]), 0x95),
        ["packet of a server"] = (Packet(0xD0, []), 0x82),
        ["3: SUBSCRIBE without a filter: v3 3.8.3-3"] = (Packet(0x82, Two(1)), 0),
        ["3: UNSUBSCRIBE without a filter: v3 3.10.3-2"] = (Packet(0xA2, Two(1)), 0),
        ["3: reserved options: v3 3.8.3-4"] = (Packet(0x82, [.. Two(1), .. Text("a"), 4]), 0),
        ["3: subscription with QoS 3: v3 3.8.3-4"] = (Packet(0x82, [.. Two(1), .. Text("a"), 3]), 0),
        ["3: filter that is not UTF-8: v3 3.8.3-1"] = (Packet(0x82, [.. Two(1), .. NoText, 0]), 0),
        ["3: the same in UNSUBSCRIBE: v3 3.10.3-1"] = (Packet(0xA2, [.. Two(1), .. NoText]), 0),
        ["5: filter that is not UTF-8: v5 3.8.3-1"] = (Packet(0x82, [.. Two(1), 0, .. NoText, 0]), 0x81),
        ["5: the same in UNSUBSCRIBE: v5 3.10.3-1"] = (Packet(0xA2, [.. Two(1), 0, .. NoText]), 0x81),
        ["5: the same in a user property: v5 1.5.7-1"] = (Packet(0x30, [.. Text("a"), .. Sized([0x26, .. Text("k"), .. NoText])]), 0x81),
        ["5: the same in a response topic: v5 3.3.2-13"] = (Packet(0x30, [.. Text("a"), .. Sized([0x08, .. NoText])]), 0x81),
        ["5: the same in a content type: v5 3.3.2-19"] = (Packet(0x30, [.. Text("a"), .. Sized([0x03, .. NoText])]), 0x81),
        ["3: empty filter"] = (Packet(0x82, [.. Two(1), .. Text(""), 0]), 0),
        ["5: empty filter"] = (Packet(0x82, [.. Two(1), 0, .. Text(""), 0]), 0x81),
        ["5: empty filter in UNSUBSCRIBE"] = (Packet(0xA2, [.. Two(1), 0, .. Text("")]), 0x81),
        ["3: # before the last level: v3 4.7.1-2"] = (Packet(0x82, [.. Two(1), .. Text("a/#/b"), 0]), 0),
        ["3: + within a level, in UNSUBSCRIBE: v3 4.7.1-3"] = (Packet(0xA2, [.. Two(1), .. Text("a/b+")]), 0),
        ["5: # within a level: v5 4.7.1-1"] = (Packet(0x82, [.. Two(1), 0, .. Text("a#"), 0]), 0x81),
        ["5: + within a share name: v5 4.7.1-2"] = (Packet(0x82, [.. Two(1), 0, .. Text("$share/g+/a"), 0]), 0x81),
        ["5: unknown reason in PUBACK"] = (Packet(PubAck, [.. Two(1), 0x01]), 0x82),
        ["5: reason of PUBACK in PUBREL"] = (Packet(PubRel, [.. Two(1), 0x80]), 0x82),
        ["5: flags of AUTH: v5 3.15.1-1"] = (Packet(0xF1, []), 0x81),
        ["5: SUBSCRIBE without a filter: v5 3.8.3-2"] = (Packet(0x82, [.. Two(1), 0]), 0x82),
        ["5: UNSUBSCRIBE without a filter: v5 3.10.3-2"] = (Packet(0xA2, [.. Two(1), 0]), 0x82),
        ["5: reserved options: v5 3.8.3-5"] = (Packet(0x82, [.. Two(1), 0, .. Text("a"), 0x40]), 0x81),
        ["5: shared and no local: v5 3.8.3-4"] = (Packet(0x82, [.. Two(1), 0, .. Text("$share/g/a"), 4]), 0x82),
        ["5: alias 0: v5 3.3.2-8"] = (Packet(0x30, [.. Text("a"), .. Sized([0x23, 0, 0])]), 0x94),
        ["5: alias above the maximum: v5 3.3.2-9"] = (Packet(0x30, [.. Text("a"), .. Sized([0x23, 0, 65])]), 0x94),
        ["5: wildcard in a response topic: v5 3.3.2-14"] = (Packet(0x30, [.. Text("a"), .. Sized([0x08, .. Text("#")])]), 0x82),
        ["5: identifier in a publish: v5 3.3.4-6"] = (Packet(0x30, [.. Text("a"), .. Sized([0x0B, 1])]), 0x82),
        ["5: property twice"] = (Packet(0x30, [.. Text("a"), .. Sized([0x01, 0, 0x01, 0])]), 0x82),
        ["5: session expiry only in DISCONNECT"] = (Packet(0xE0, [0, .. Sized([0x11, .. Four(5)])]), 0x82),
        ["5: AUTH: v5 4.12.0-7"] = (Packet(0xF0, []), 0x82),
    };

    private static readonly Dictionary<string, byte[]> Beginnings = new()
    {
        ["no CONNECT: v3 3.1.0-1; v5 3.1.0-1"] = [0xC0, 0],
        ["NATS"] = "CONNECT {}\r\n"u8.ToArray(),
        ["name of the protocol: v3 3.1.2-1; v5 3.1.2-1"] = Packet(0x10, [.. Text("HTTP"), 4, 2, 0, 0, .. Text("a")]),
        ["password without a user: v3 3.1.2-22"] = Packet(0x10, [.. Text("MQTT"), 4, 0x42, 0, 0, .. Text("a"), .. Text("password")]),
        ["wildcard in a will's topic: v3 3.2.2-6"] = new Hello { WillTopic = "#" }.Encode(),
        ["control character in a will's topic"] = new Hello { WillTopic = "a\n" }.Encode(),
        ["a will of version 5 without a topic"] = new Hello(5) { WillTopic = "" }.Encode(),
    };

    /// <summary>The flags of a CONNECT, and its fields from the client id on.</summary>
    private static readonly Dictionary<string, (byte Flags, byte[][] Fields)> Connects = new()
    {
        ["reserved flag: v3 3.1.2-3; v5 3.1.2-3"] = (0x03, [Text("a")]),
        ["flag without a will: v3 3.1.2-9; v5 3.1.2-9"] = (0x06, [Text("a")]),
        ["will without its flag: v3 3.1.2-11"] = (0x02, [Text("a"), Text("topic"), Text("gone")]),
        ["QoS without a will: v3 3.1.2-13; v5 3.1.2-11"] = (0x0A, [Text("a")]),
        ["will with QoS 3: v3 3.1.2-14; v5 3.1.2-12"] = (0x1E, [Text("a"), Text("topic"), Text("gone")]),
        ["retain without a will: v3 3.1.2-15; v5 3.1.2-13"] = (0x22, [Text("a")]),
        ["user without its flag: v3 3.1.2-18; v5 3.1.2-16"] = (0x02, [Text("a"), Text("home")]),
        ["flag without a user: v3 3.1.2-19; v5 3.1.2-17"] = (0x82, [Text("a")]),
        ["password without its flag: v3 3.1.2-20; v5 3.1.2-18"] = (0x82, [Text("a"), Text("home"), Text("")]),
        ["flag without a password: v3 3.1.2-21; v5 3.1.2-19"] = (0xC2, [Text("a"), Text("home")]),
        ["no client id: v3 3.1.3-3; v5 3.1.3-3"] = (0x02, [[]]),
        ["client id that is not UTF-8: v3 3.1.3-4; v5 3.1.3-4"] = (0x02, [NoText]),
        ["the same in a will's topic: v3 3.1.3-10; v5 3.1.3-11"] = (0x06, [Text("a"), NoText, Text("gone")]),
        ["the same in a user's name: v3 3.1.3-11; v5 3.1.3-12"] = (0x82, [Text("a"), NoText]),
    };

    public static TheoryData<string> ConnectNames => [.. Connects.Keys];

    public static TheoryData<string> PacketNames => [.. Packets.Keys];

    public static TheoryData<string> BeginningNames => [.. Beginnings.Keys];

    [Theory, MemberData(nameof(PacketNames))]
    public async Task A_wrong_packet_ends_the_connection_with_its_reason(string name)
    {
        foreach (var version in name switch { ['3', ':', ..] => [4], ['5', ':', ..] => [5], _ => (int[])[4, 5] })
        {
            using var client = await ConnectAsync(await server.GetPortAsync(), version);
            await client.SendAsync(Packets[name].Packet);
            Assert.Equal(version == 5 ? Packets[name].Reason : null, await client.ExpectEndAsync());
        }
    }

    /// <summary>v3 3.1.4-1; v5 3.1.4-1.</summary>
    [Theory, MemberData(nameof(ConnectNames))]
    public async Task A_malformed_connect_gets_no_answer(string name)
    {
        var (flags, fields) = Connects[name];
        foreach (var version in (byte[])[4, 5])
        {
            byte[] none = version == 5 ? [0] : [];
            byte[] payload = [.. fields[0], .. (flags & 4) == 0 ? [] : none, .. fields[1..].SelectMany(static field => field)];
            using var client = await OpenAsync(await server.GetPortAsync(), version);
            await client.SendAsync(Packet(0x10, [.. Text("MQTT"), version, flags, 0, 0, .. none, .. payload]));
            Assert.Null(await client.ExpectEndAsync());
        }
    }

    [Fact]
    public async Task A_client_that_is_still_sending_an_oversized_packet_can_finish_and_read_the_reason()
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), 5);
        await client.SendAsync(Packet(0x30, new byte[8 << 20]));
        Assert.Equal(0x95, await client.ExpectEndAsync());
    }

    [Theory, MemberData(nameof(BeginningNames))]
    public async Task A_wrong_beginning_gets_no_answer(string name)
    {
        using var client = await OpenAsync(await server.GetPortAsync(), 4);
        await client.SendAsync(Beginnings[name]);
        Assert.Null(await client.ExpectEndAsync());
    }

    [Fact]
    public async Task A_connect_that_is_not_finished_in_time_gets_no_answer()
    {
        await using var hasty = new MqttServer { MoreMqtt = "authorization { timeout: 1 }" };
        using var client = await OpenAsync(await hasty.GetPortAsync(), 4);
        await client.SendAsync([0x10]);
        Assert.Null(await client.ExpectEndAsync());
    }

    /// <summary>v5 3.3.4-7.</summary>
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
