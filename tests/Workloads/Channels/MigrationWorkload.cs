using System.Text.Json.Nodes;
using Bayou.Workloads.Administration;
using Bayou.Workloads.Clients.Http;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Channels;

/// <summary>
/// A producer and a consumer that move from NATS Streaming to JetStream while they work, each at a time of its own. Their channel is born as a channel, or as
/// a stream. The consumer must get each message, by one protocol or the other.
/// </summary>
public sealed class MigrationWorkload(World world) : Workload(world)
{
    private const string Channel = "bridge";
    private const string Durable = "billing";
    private const string ClientId = "invoices";

    private readonly TaskCompletionSource _oldConsumerStops = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private DrawnStream _stream = null!;
    private AdminClient _admin = null!;
    private Destination _stored = null!;
    private Destination _read = null!;
    private Task _oldConsumer = Task.CompletedTask;
    private bool _isBornAsStream;
    private bool _hasDurable;
    private bool _hasProducerMoved;

    public override double Share => 0.25;

    private JetStreamClient Owner => _stream.Owner;

    private Account Account => _stream.Account;

    public override async Task SetUpAsync()
    {
        (_stream, _isBornAsStream) = (new DrawnStream(this, Channel), Random.Chance(0.5));
        _admin = new AdminClient(Connect(_stream.Site, World.System.Owner, "administrator"));
        _stored = Ledger.Open("channel that is a stream", Channel, Account, Promise.OnceInOrder);
        _read = Ledger.Open("consumer that moves to JetStream", Durable, Account, Promise.AtLeastOnce);
        if (_isBornAsStream)
        {
            _stream.Config.Merge(new JsonObject { ["storage"] = "file", ["metadata"] = new JsonObject { ["bayou.stan"] = "on" } });
            _stream.Config["subjects"] = new JsonArray(Channel);
            await _stream.CreateAsync();
        }
        else
        {
            Tell($"has the channel {Channel} at {_stream.Site} in {Account}");
        }

        var wish = new StanSubscription(Channel) { Durable = Durable, MaxInFlight = Random.Pick(1, 5, 1024) };
        _oldConsumer = new ChannelAudit(this, _stream.Site, Account).FollowAsync(wish, Take, _oldConsumerStops.Task, ClientId);
        Detach(_oldConsumer);
        if (!await World.EventuallyAsync(async () => (await Owner.CallAsync($"STREAM.INFO.{Channel}")).IsSuccess))
        {
            throw new StuckException("channel that is a stream: is never shown", $"{Channel} at {_stream.Site}");
        }

        void Take(StanMessage delivery)
        {
            _hasDurable = true;
            _read.Receive(delivery.Payload, $"{delivery}");
        }
    }

    public override Task RunAsync() => Task.WhenAll(ProduceAsync(), MoveProducerAsync(), MoveConsumerAsync());

    public override async Task SettleAsync()
    {
        if (!_hasProducerMoved)
        {
            await CaptureAsync();
        }

        await this.RequireWriteAsync(_stored.Kind, async () =>
        {
            var message = Issue(Owner.Name);
            await Owner.PublishAsync(message, tries: 1);
            return message;
        });
        await Owner.ReadIntoAsync(Channel, _stored);
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        _stream.InBackupAsync(backup, auditor => auditor.ReadIntoAsync(Channel, _stored.InBackup(backup)));

    private Message Issue(string publisher)
    {
        var message = Ledger.Issue(publisher, Account, Channel, Random.Size(1, 1000));
        _stored.Expect(message);
        _read.Expect(message);
        return message;
    }

    private async Task ProduceAsync()
    {
        var (old, publisher) = (new Application(this, _stream.Site, _stream.Site, Account, NewClientName("producer")), _stream.Connect("producer"));
        while (await PauseAsync(0.4))
        {
            var session = _hasProducerMoved ? null : await old.OpenAsync();
            var message = Issue(old.Id);
            if (session is null)
            {
                await publisher.PublishAsync(message, tries: 1);
            }
            else if ((await session.PublishAsync(Channel, message.Payload, message.Name)).IsSuccess)
            {
                message.Acknowledge("of NATS Streaming");
            }

            Ledger.Count($"migrations: acknowledged by {(session is null ? "JetStream" : "NATS Streaming")}", message.AcknowledgedAt is null ? 0 : 1);
        }

        await old.EndAsync(isCrash: false);
    }

    private async Task MoveProducerAsync()
    {
        if (await PauseAsync(10) && Step("moves the producer"))
        {
            await CaptureAsync();
            _hasProducerMoved = true;
        }
    }

    /// <summary>Lets the channel take the publishes of JetStream.</summary>
    private async Task CaptureAsync()
    {
        if (!_isBornAsStream)
        {
            var config = (await Owner.RequireAsync($"STREAM.INFO.{Channel}"))["config"]!.DeepClone().AsObject();
            if ((string?)config["metadata"]?["bayou.channel"] != Channel)
            {
                Ledger.Report("channel that is a stream: does not name its channel", config.ToJsonString());
            }

            config.Block("metadata")["bayou.capture"] = "on";
            await Owner.RequireAsync($"STREAM.UPDATE.{Channel}", config);
        }
    }

    private async Task MoveConsumerAsync()
    {
        while (await PauseAsync(10))
        {
            if (_hasDurable && Step("moves the consumer"))
            {
                _oldConsumerStops.SetResult();
                await _oldConsumer;

                // Some messages pile up, which neither consumer would get if the new one began at the end.
                await PauseAsync(1);
                await TakeOverAsync();
                return;
            }
        }
    }

    private async Task TakeOverAsync()
    {
        var (begun, before) = (World.Now, await ReadAcknowledgedAsync());
        await Owner.CreateConsumerAsync(Channel, new JsonObject
        {
            ["durable_name"] = Durable,
            ["ack_policy"] = "explicit",
            ["ack_wait"] = JetStreamClient.Nanoseconds(3),
            ["metadata"] = new JsonObject { ["bayou.takes_over"] = $"{ClientId}/{Durable}" },
        });
        Ledger.Count("migrations: consumers moved");

        // A fault may take back acks that were shown, and a late ack may come after the takeover.
        var after = await ReadAcknowledgedAsync();
        var acknowledged = _stream.IsCalmSince(begun) ? Math.Min(before, after) : 0;
        Ledger.Count("migrations: acks that the new consumer must keep", acknowledged);
        Detach(ConsumeAsync(acknowledged));
        await _admin.DeleteAsync(
            "channels.delete_durable",
            new JsonObject { ["channel"] = Account.Qualify(Channel), ["durable_name"] = Durable, ["client_id"] = ClientId, ["force"] = true });
    }

    /// <summary>The sequence up to which the server shows the old durable as acknowledged; 0 if it shows none.</summary>
    private async Task<long> ReadAcknowledgedAsync()
    {
        var page = await _admin.AskAsync("subscriptions", $"channel={Uri.EscapeDataString(Account.Qualify(Channel))}");
        var rows = page is { Status: HttpAnswer.Ok } ? page.ReadJson()!["subscriptions"]!.AsArray() : [];
        return (long?)rows.FirstOrDefault(static row => (string?)row!["durable_name"] == Durable && (long)row["pending"]! == 0)?["last_sent"] ?? 0;
    }

    private async Task ConsumeAsync(long acknowledged)
    {
        while (!World.Ended.IsCancellationRequested)
        {
            await Owner.PullAsync(Channel, Durable, batch: 10, seconds: 3, delivery =>
            {
                if (_read.Receive(delivery.Payload, $"{delivery}") is { } message && delivery.Sequence <= acknowledged)
                {
                    _read.Report("gets what the old durable has acknowledged", message);
                }

                Owner.Answer(delivery);
            });
        }
    }
}
