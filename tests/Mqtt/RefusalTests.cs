using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>The refusal of a stream belongs to one message.</summary>
public sealed class RefusalTests(SharedServer server)
{
    private readonly string _name = UniqueName.Next("name");

    [Theory, InlineData(4, 1, 0), InlineData(4, 2, 0), InlineData(5, 1, 0x83), InlineData(5, 2, 0x83)]
    public async Task A_message_that_can_never_pass_is_answered_and_harms_no_other(int version, int qos, int reason)
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { MaxMsgSize = 2000, MaxBytes = 1000 });
        using var device = await ConnectAsync(server.Port, Hello.Lasting(version));
        byte[] expectation = [0x26, .. Text("Nats-Expected-Last-Sequence"), .. Text("99")];
        (string Payload, byte[]? Properties, int Reason)[] messages =
        [
            ("first", null, 0), (new('x', 3000), null, reason), (new('x', 1500), null, reason), ("expects", expectation, reason), ("last", null, 0),
        ];
        await device.SendAsync([.. messages.SelectMany((one, place) => device.EncodePublish(_name, one.Payload, qos, place + 1, properties: one.Properties))]);
        foreach (var (place, message) in messages.Index())
        {
            Assert.Equal(message.Reason, await device.ExpectAckAsync(qos == 1 ? PubAck : PubRec, place + 1));
        }

        await device.PingAsync();
        await stream.RefreshAsync();
        Assert.Equal(version == 5 ? 2 : 3, stream.Info.State.Messages);
    }

    /// <summary>The stream refuses the messages behind the second one too, for the sake of their order. They must not count as refused for good.</summary>
    [Theory, InlineData("plain", false), InlineData("queue", true), InlineData("unused TTL", false), InlineData("deleted TTL", false), InlineData("TTL", true)]
    [InlineData("another's TTL", false), InlineData("age", true), InlineData("age, unused TTL", true), InlineData("age, endless TTL", false)]
    public async Task A_second_message_for_a_subject_that_is_written_once_waits_only_if_the_first_can_leave(string kind, bool waits)
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await nats.CreateJetStreamContext().CreateStreamAsync(new(_name, [$"{_name}.*"])
        {
            Discard = StreamConfigDiscard.New,
            DiscardNewPerSubject = true,
            MaxMsgsPerSubject = 1,
            Retention = kind == "queue" ? StreamConfigRetention.Workqueue : StreamConfigRetention.Limits,
            AllowMsgTTL = kind.EndsWith("TTL", StringComparison.Ordinal),
            MaxAge = TimeSpan.FromHours(kind.StartsWith("age", StringComparison.Ordinal) ? 1 : 0),
        });
        using var device = await ConnectAsync(server.Port, Hello.Lasting(5));
        var ttl = kind is "TTL" or "deleted TTL" or "another's TTL" ? "1h" : kind == "age, endless TTL" ? "never" : null;
        var headers = ttl is null ? null : new NatsHeaders { ["Nats-TTL"] = ttl };
        (await nats.CreateJetStreamContext().PublishAsync($"{_name}.{(kind == "another's TTL" ? "z" : "a")}", "first", headers: headers)).EnsureSuccess();
        if (kind == "deleted TTL")
        {
            await stream.DeleteMessageAsync(new() { Seq = 1 });
        }

        if (kind is "deleted TTL" or "another's TTL")
        {
            await device.PublishAsync($"{_name}/a", "first");
        }

        foreach (var (place, topic) in "abc".Index())
        {
            await device.SendAsync(device.EncodePublish($"{_name}/{topic}", "later", qos: 1, place + 1));
        }

        if (waits)
        {
            await device.PingAsync();
            await stream.PurgeAsync(new() { Seq = 2 });
        }

        Assert.Equal(
            (waits ? 0 : 0x83, 0, 0), (await device.ExpectAckAsync(PubAck, 1), await device.ExpectAckAsync(PubAck, 2), await device.ExpectAckAsync(PubAck, 3)));
        await stream.RefreshAsync();
        Assert.Equal(kind == "another's TTL" ? 4 : 3, stream.Info.State.Messages);
    }

    /// <summary>The stream reads 10,000 messages for each try of the device.</summary>
    [Theory, InlineData("deleted TTL", 150), InlineData("another's TTL", 150), InlineData("another's TTL", 10_050), InlineData("age, endless TTL", 150)]
    public async Task A_full_subject_with_many_messages_does_not_wait_for_what_leaves_elsewhere(string kind, int limit)
    {
        var hasAge = kind.StartsWith("age", StringComparison.Ordinal);
        await using var nats = await server.ConnectNatsAsync();
        var jetStream = nats.CreateJetStreamContext();
        var stream = await jetStream.CreateStreamAsync(new(_name, [$"{_name}.*"])
        {
            Discard = StreamConfigDiscard.New,
            DiscardNewPerSubject = true,
            MaxMsgsPerSubject = limit,
            AllowMsgTTL = true,
            MaxAge = TimeSpan.FromHours(hasAge ? 2 : 0),
        });
        (await jetStream.PublishAsync($"{_name}.z", "leaves", headers: new NatsHeaders { ["Nats-TTL"] = "1h" })).EnsureSuccess();
        if (kind == "deleted TTL")
        {
            await stream.DeleteMessageAsync(new() { Seq = 1 });
        }

        foreach (var chunk in Enumerable.Range(0, limit).Chunk(500))
        {
            await Task.WhenAll(chunk.Select(async _ =>
                (await jetStream.PublishAsync($"{_name}.a", "kept", headers: hasAge ? new NatsHeaders { ["Nats-TTL"] = "never" } : null)).EnsureSuccess()));
        }

        using var device = await ConnectAsync(server.Port, Hello.Lasting(5));
        await device.SendAsync(device.EncodePublish($"{_name}/a", "later", qos: 1, 1));
        Assert.Equal(0x83, await device.ExpectAckAsync(PubAck, 1));
    }

    /// <summary>The pause before a further try is half a minute here, and a few of them are more than the test waits.</summary>
    [Fact]
    public async Task Messages_for_a_subject_that_stays_full_cause_no_pause_among_others()
    {
        await using var patient = new MqttServer { More = "bayou { calls { job_pause: 600s } }" };
        await using var nats = await patient.ConnectNatsAsync();
        var stream = await nats.CreateJetStreamContext().CreateStreamAsync(new("ONCE", ["once.*"])
        {
            Discard = StreamConfigDiscard.New,
            DiscardNewPerSubject = true,
            MaxMsgsPerSubject = 1,
        });
        using var device = await ConnectAsync(patient.Port, Hello.Lasting(5));
        await device.PublishAsync("once/full", "first");
        var ids = Enumerable.Range(1, 20).ToList();
        await device.SendAsync([.. ids.SelectMany(id => device.EncodePublish(id % 2 == 0 ? $"once/{id}" : "once/full", "later", qos: 1, id))]);

        await ExpectAcksAsync().WaitAsync(Timeouts.Long);
        await stream.RefreshAsync();
        Assert.Equal(11, stream.Info.State.Messages);

        async Task ExpectAcksAsync()
        {
            foreach (var id in ids)
            {
                Assert.Equal(id % 2 == 0 ? 0 : 0x83, await device.ExpectAckAsync(PubAck, id));
            }
        }
    }

    [Fact]
    public async Task A_refused_message_of_qos_2_reaches_a_session_once_although_its_answer_is_lost()
    {
        await using var nats = await server.ConnectNatsAsync();
        await CreateAsync(nats, new() { MaxMsgSize = 1000 });
        using var watcher = await ConnectAsync(server.Port);
        await watcher.SubscribeAsync(_name, 1);
        var (hello, first, second) = (Hello.Lasting(5), new string('1', 2000), new string('2', 2000));

        // The same packet id carries a message, its repetition, an equal new message, and another one whose first try has not arrived.
        foreach (var (payload, isRepeated) in (ValueTuple<string, bool>[])[(first, false), (first, true), (first, false), (second, true)])
        {
            using var device = await ConnectAsync(server.Port, hello);
            await device.SendAsync(device.EncodePublish(_name, payload, qos: 2, id: 1, flags: isRepeated ? 8 : 0));
            Assert.Equal(0x83, await device.ExpectAckAsync(PubRec, 1));
        }

        Assert.Equal((first, first, second), (await watcher.TakeAsync(), await watcher.TakeAsync(), await watcher.TakeAsync()));
    }

    [Theory, InlineData(4, 1), InlineData(5, 2)]
    public async Task Messages_wait_for_a_full_stream_in_their_order_and_subscribers_get_them_once(int version, int qos)
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { MaxMsgs = 1 });
        using var watcher = await ConnectAsync(server.Port);
        await watcher.SubscribeAsync($"{_name}/#");
        using var device = await ConnectAsync(server.Port, Hello.Lasting(version));
        await device.PublishAsync(_name, "0");
        for (var id = 1; id <= 5; id++)
        {
            await device.SendAsync(device.EncodePublish(_name, $"{id}", qos, id));
            await device.PingAsync();
        }

        // Its answer must not overtake the others, although no stream captures it.
        await device.SendAsync(device.EncodePublish($"{_name}/state", "6", qos, id: 6));
        await device.PingAsync();
        await stream.UpdateAsync(stream.Info.Config with { MaxMsgs = -1 });
        for (var id = 1; id <= 6; id++)
        {
            Assert.Equal(0, await device.ExpectAckAsync(qos == 1 ? PubAck : PubRec, id));
        }

        await device.PublishAsync(_name, "7");
        for (var number = 0; number <= 7; number++)
        {
            Assert.Equal($"{number}", await watcher.TakeAsync());
        }

        foreach (var (place, payload) in "0123457".Index())
        {
            var stored = await stream.GetAsync(new StreamMsgGetRequest { Seq = (ulong)place + 1 });
            Assert.Equal([(byte)payload], stored.Message.Data.ToArray());
        }
    }

    [Fact]
    public async Task An_expectation_may_count_on_a_message_that_waits()
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { MaxMsgs = 1 });
        using var device = await ConnectAsync(server.Port, 5);
        await device.PublishAsync(_name, "fills it");
        await device.SendAsync([.. Enumerable.Range(1, 2).SelectMany(id => device.EncodePublish(_name, "", 1, id, properties: Expecting(id)))]);
        await device.PingAsync();
        await device.PingAsync();
        await stream.UpdateAsync(stream.Info.Config with { MaxMsgs = -1 });
        Assert.Equal((0, 0), (await device.ExpectAckAsync(PubAck, 1), await device.ExpectAckAsync(PubAck, 2)));

        static byte[] Expecting(int sequence) => [0x26, .. Text("Nats-Expected-Last-Sequence"), .. Text($"{sequence}")];
    }

    /// <summary>These messages take several batches, and a worker makes room at any moment.</summary>
    [Fact]
    public async Task Messages_keep_their_order_in_a_full_work_queue()
    {
        const int Count = 400;
        await using var nats = await server.ConnectNatsAsync();
        var queue = await CreateAsync(nats, new() { MaxMsgs = 20, Retention = StreamConfigRetention.Workqueue });
        var worker = await queue.CreateOrUpdateConsumerAsync(new ConsumerConfig("worker"));
        using var device = await ConnectAsync(server.Port, 5);
        var sending = device.SendAsync([.. Enumerable.Range(1, Count).SelectMany(id => device.EncodePublish(_name, $"{id}".PadRight(33_000), 1, id))]);
        using var patience = new CancellationTokenSource(Timeouts.Long);
        var expected = 1;
        await foreach (var message in worker.ConsumeAsync<string>(cancellationToken: patience.Token).Take(Count))
        {
            Assert.Equal($"{expected++}", message.Data!.TrimEnd());
            await message.AckAsync();
        }

        await sending;
        Assert.Equal(Count + 1, expected);
    }

    /// <summary>Devices share a stream's batches, so one's burst is cut by another's.</summary>
    [Theory, InlineData(5, false), InlineData(500, true)]
    public async Task Bursts_for_a_stream_with_room_are_stored_whole(int length, bool leavesAtOnce)
    {
        const int Devices = 8, Count = 1000;
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { MaxMsgs = Devices * Count });
        await Task.WhenAll(Enumerable.Range(0, Devices).Select(_ => Task.Run(PublishAsync)));
        await Eventually.HoldsAsync(async () =>
        {
            await stream.RefreshAsync();
            return stream.Info.State.Messages == Devices * Count;
        });

        async Task PublishAsync()
        {
            using var device = await ConnectAsync(server.Port, 4);
            foreach (var ids in Enumerable.Range(1, Count).Chunk(length))
            {
                await device.SendAsync([.. ids.SelectMany(id => device.EncodePublish(_name, new string('x', 100), 1, id))]);
                foreach (var id in leavesAtOnce ? [] : ids)
                {
                    await device.ExpectAckAsync(PubAck, id);
                }
            }

            await device.SendAsync(Packet(0xE0, []));
            while (await device.ReadAsync() is var (first, _))
            {
                Assert.Equal(PubAck, first);
            }
        }
    }

    /// <summary>A retained message and all behind it are published later than the first, and so come in another batch.</summary>
    [Fact]
    public async Task Messages_are_stored_after_a_disconnect_although_another_stream_is_full()
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { MaxMsgs = 9 });
        await nats.CreateJetStreamContext().CreateStreamAsync(stream.Info.Config with { Name = $"{_name}-full", Subjects = [$"{_name}.full"], MaxMsgs = 1 });
        using var device = await ConnectAsync(server.Port, 4);
        await device.PublishAsync($"{_name}/full", "fills it");
        await device.SendAsync(
        [
            .. device.EncodePublish($"{_name}/full", "waits", 1, id: 1), .. device.EncodePublish(_name, "1", 1, id: 2),
            .. device.EncodePublish(_name, "2", 1, id: 3, flags: 1), .. device.EncodePublish(_name, "3", 1, id: 4), .. Packet(0xE0, []),
        ]);
        Assert.Equal(["1", "2", "3"], await ReadAsync(stream, 3));
    }

    [Fact]
    public async Task A_message_on_the_topic_of_the_will_keeps_its_place_in_a_stream_with_a_limit()
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await nats.CreateJetStreamContext().CreateStreamAsync(
            new StreamConfig(_name, [$"{_name}.*"]) { MaxMsgs = 9, Discard = StreamConfigDiscard.New });
        using var device = await ConnectAsync(server.Port, new Hello { WillTopic = $"{_name}/state", WillQos = 1 });
        await device.SendAsync(
        [
            .. device.EncodePublish($"{_name}/data", "1", 1, id: 1), .. device.EncodePublish($"{_name}/state", "2"),
            .. device.EncodePublish($"{_name}/data", "3"),
        ]);
        Assert.Equal(["1", "2", "3"], await ReadAsync(stream, 3));
    }

    [Fact]
    public async Task A_stream_that_has_room_again_catches_up_while_another_stays_full()
    {
        const int Count = 500;
        await using var nats = await server.ConnectNatsAsync();
        var freed = await CreateAsync(nats, new() { MaxMsgs = 1 });
        await nats.CreateJetStreamContext().CreateStreamAsync(freed.Info.Config with { Name = $"{_name}-full", Subjects = [$"{_name}.full"] });
        using var device = await ConnectAsync(server.Port, 5);
        await device.PublishAsync(_name, "fills it");
        await device.PublishAsync($"{_name}/full", "fills it");
        await device.SendAsync([.. Enumerable.Range(0, Count).SelectMany(id => device.EncodePublish(id == 0 ? $"{_name}/full" : _name, "waits", 1, id + 1))]);
        await device.PingAsync();
        await freed.UpdateAsync(freed.Info.Config with { MaxMsgs = -1 });
        await Eventually.HoldsAsync(async () =>
        {
            await freed.RefreshAsync();
            return freed.Info.State.Messages == Count;
        });
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_message_that_has_lost_its_stream_is_acknowledged_and_comes_once(bool isDeleted)
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { MaxMsgs = 1 });
        using var watcher = await ConnectAsync(server.Port);
        await watcher.SubscribeAsync(_name, 1);
        using var device = await ConnectAsync(server.Port, 5);
        await device.PublishAsync(_name, "fills it");
        await device.SendAsync(device.EncodePublish(_name, "waits", 1, id: 1));
        await device.PingAsync();
        await (isDeleted ? (Task)stream.DeleteAsync().AsTask() : stream.UpdateAsync(stream.Info.Config with { Subjects = [$"{_name}.other"] }).AsTask());
        Assert.Equal(0, await device.ExpectAckAsync(PubAck, 1));
        await device.PublishAsync(_name, "last");
        Assert.Equal(("fills it", "waits", "last"), (await watcher.TakeAsync(), await watcher.TakeAsync(), await watcher.TakeAsync()));
    }

    [Fact]
    public async Task A_device_stays_connected_while_streams_are_deleted_under_its_messages()
    {
        await using var nats = await server.ConnectNatsAsync();
        using var device = await ConnectAsync(server.Port, 5);
        for (var round = 0; round < 3; round++)
        {
            var deleting = (await CreateAsync(nats, new())).DeleteAsync().AsTask();
            var count = 0;
            while (!deleting.IsCompleted && count < 1000)
            {
                await device.SendAsync(device.EncodePublish(_name, "", 1, ++count));
            }

            await deleting;
            for (var id = 1; id <= count; id++)
            {
                Assert.Equal(0, await device.ExpectAckAsync(PubAck, id));
            }
        }
    }

    [Fact]
    public async Task A_message_waits_for_a_full_server_and_its_device_stays_connected()
    {
        await using var small = new MqttServer { More = "jetstream { max_memory_store: 3000 }" };
        await using var nats = await small.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { Storage = StreamConfigStorage.Memory });
        using var device = await ConnectAsync(small.Port, Hello.Lasting(4));
        var payload = new string('x', 2000);
        await device.PublishAsync(_name, payload);
        await device.SendAsync(device.EncodePublish(_name, payload, 1, id: 2));
        await (await small.GetAsync()).WaitForLogAsync("insufficient resources");
        await device.PingAsync();

        await stream.PurgeAsync(new StreamPurgeRequest());
        Assert.Equal(0, await device.ExpectAckAsync(PubAck, 2));
    }

    /// <summary>v3 4.8.0-2.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_client_with_too_many_messages_that_wait_is_not_read_and_is_closed_only_beyond_its_keep_alive(bool getsRoom)
    {
        const int Count = 100;
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { MaxMsgs = 1 });
        (await nats.CreateJetStreamContext().PublishAsync(_name, "fills it")).EnsureSuccess();
        var hits = await CountHitsAsync();
        using var device = await ConnectAsync(server.Port, new Hello(5) { KeepAlive = getsRoom ? 3600 : 3 });
        var sending = device.SendAsync([.. Enumerable.Range(1, Count).SelectMany(id => device.EncodePublish(_name, new string('x', 90_000), qos: 1, id))]);
        if (!getsRoom)
        {
            Assert.Equal(0x97, await device.ExpectEndAsync());
            return;
        }

        await Eventually.HoldsAsync(async () => await CountHitsAsync() > hits);
        await stream.UpdateAsync(stream.Info.Config with { MaxMsgs = -1 });
        for (var id = 1; id <= Count; id++)
        {
            Assert.Equal(0, await device.ExpectAckAsync(PubAck, id));
        }

        await sending;

        async Task<double> CountHitsAsync()
        {
            try
            {
                return await server.ReadMetricAsync("mqtt.held_back");
            }
            catch (InvalidOperationException)
            {
                // A limit has no metric until it is reached.
                return 0;
            }
        }
    }

    /// <summary>v3 4.7.3-3; v5 4.7.3-3.</summary>
    [Theory, InlineData(4, 0), InlineData(4, 1), InlineData(4, 2), InlineData(5, 0), InlineData(5, 1), InlineData(5, 2)]
    public async Task A_message_beyond_the_limits_of_the_server_is_answered_and_harms_no_other(int version, int qos)
    {
        using var watcher = await ConnectAsync(await server.GetPortAsync());
        await watcher.SubscribeAsync(_name, 1);
        using var device = await ConnectAsync(server.Port, Hello.Lasting(version));
        var hasReason = version == 5 && qos > 0;

        // In version 5 the packet is within the size that the client was told, and its correlation data grow as a header.
        var (payload, properties) = (new string('x', version == 5 ? 96_000 : 3_000_000), (byte[])[0x09, .. Binary(new byte[3500])]);
        Assert.Equal(hasReason ? 0x83 : 0, await device.PublishAsync(_name, payload, qos, properties: properties));
        Assert.Equal(hasReason ? 0x90 : 0, await device.PublishAsync(new string('.', 65_535), "", qos));
        await device.PublishAsync(_name, "next");
        Assert.Equal("next", await watcher.TakeAsync());
    }

    /// <summary>A flow may pass on the properties of a message that a NATS client has sent in a batch.</summary>
    [Fact]
    public async Task Properties_with_the_names_of_a_batch_keep_no_message_from_its_stream()
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await CreateAsync(nats, new() { AllowAtomicPublish = true });
        using var device = await ConnectAsync(server.Port, 5);
        byte[] properties = [0x26, .. Text("Nats-Batch-Id"), .. Text("b"), 0x26, .. Text("Nats-Batch-Sequence"), .. Text("1")];
        Assert.Equal(0, await device.PublishAsync(_name, "reading", properties: properties));
        await stream.RefreshAsync();
        Assert.Equal(1, stream.Info.State.Messages);
    }

    [Fact]
    public async Task A_refused_message_of_qos_0_harms_no_other()
    {
        await using var nats = await server.ConnectNatsAsync();
        await CreateAsync(nats, new() { MaxMsgs = 1 });
        using var plug = await ConnectAsync(server.Port, 5);
        await plug.PublishAsync(_name, "fills it");
        for (var round = 1; round <= 10; round++)
        {
            await plug.SendAsync(
                [.. plug.EncodePublish(_name, "refused"), .. plug.EncodePublish($"{_name}/state", $"{round}", qos: round % 2, round, flags: 1)]);
            Assert.True(round % 2 == 0 || await plug.ExpectAckAsync(PubAck, round) == 0);
        }

        await plug.SubscribeAsync($"{_name}/state");
        Assert.Equal("10", await plug.TakeAsync());
    }

    private static async Task<List<string?>> ReadAsync(INatsJSStream stream, int count)
    {
        using var patience = new CancellationTokenSource(Timeouts.Long);
        var reader = await stream.CreateOrderedConsumerAsync();
        return await reader.ConsumeAsync<string>(cancellationToken: patience.Token).Take(count).Select(static message => message.Data).ToListAsync();
    }

    private ValueTask<INatsJSStream> CreateAsync(NatsClient nats, StreamConfig limits) =>
        nats.CreateJetStreamContext().CreateStreamAsync(limits with { Name = _name, Subjects = [_name], Discard = StreamConfigDiscard.New });
}
