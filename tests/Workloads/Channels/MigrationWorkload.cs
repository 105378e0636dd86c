using System.Text.Json.Nodes;
using Bayou.Workloads.Administration;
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

    public override bool Fits => DrawnStream.Fits(World);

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

    public override Task SettleAsync() => Owner.ReadIntoAsync(Channel, _stored);

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        _stream.InBackupAsync(backup, auditor => auditor.ReadIntoAsync(Channel, _stored.InBackup(backup)));

    private async Task ProduceAsync()
    {
        var (old, publisher) = (new Application(this, _stream.Site, _stream.Site, Account, NewClientName("producer")), _stream.Connect("producer"));
        while (await PauseAsync(0.4))
        {
            var session = _hasProducerMoved ? null : await old.OpenAsync();
            var message = Ledger.Issue(old.Id, Account, Channel, Random.Size(1, 1000));
            _stored.Expect(message);
            _read.Expect(message);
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
        if (!await PauseAsync(10) || !Step("moves the producer"))
        {
            return;
        }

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

        _hasProducerMoved = true;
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
        await Owner.CreateConsumerAsync(Channel, new JsonObject
        {
            ["durable_name"] = Durable,
            ["ack_policy"] = "explicit",
            ["ack_wait"] = JetStreamClient.Nanoseconds(3),
            ["metadata"] = new JsonObject { ["bayou.takes_over"] = $"{ClientId}/{Durable}" },
        });
        Ledger.Count("migrations: consumers moved");
        Detach(ConsumeAsync());
        await _admin.DeleteAsync(
            "channels.delete_durable",
            new JsonObject { ["channel"] = Account.Qualify(Channel), ["durable_name"] = Durable, ["client_id"] = ClientId, ["force"] = true });
    }

    private async Task ConsumeAsync()
    {
        while (!World.Ended.IsCancellationRequested)
        {
            await Owner.PullAsync(Channel, Durable, batch: 10, seconds: 3, delivery =>
            {
                _read.Receive(delivery.Payload, $"{delivery}");
                Owner.Answer(delivery);
            });
        }
    }
}
