using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Streams;

/// <summary>All ways to publish, into a stream that removes nothing. It may transform, republish, name senders, do without the sync, and have copies.</summary>
public sealed class PublishingWorkload(World world) : Workload(world)
{
    private const int WrongLastId = 10070;

    private readonly List<LocalCopy> _copies = [];
    private readonly List<(Message Message, long Sequence)> _republished = [];
    private DrawnStream _stream = null!;
    private Publications _publications = null!;
    private NatsClient? _subscriber;
    private bool _skipsSync;
    private bool _requiresSenders;

    public override double Share => 0.18;

    public override void Configure()
    {
        _requiresSenders = Random.Chance(0.2);
        if (_requiresSenders)
        {
            World.Sites.ForEach(static site => site.Settings.Block("bayou").List("sender_subjects").Add("pubs.>"));
        }
    }

    public override async Task SetUpAsync()
    {
        _stream = new DrawnStream(this, "PUBS");
        var (config, asksForSenders) = (_stream.Config, Random.Chance(0.5));
        _publications = new Publications(this, _stream, namesSenders: _requiresSenders || asksForSenders);
        _skipsSync = _stream.Site.Replicas == 1 && Random.Chance(0.4);
        var isAsync = _skipsSync && Random.Chance(0.5);
        (config["allow_atomic"], config["allow_batched"], config["first_seq"]) = (!isAsync, true, Random.Pick(0, 0, 1000, 1L << 40));
        config[isAsync ? "persist_mode" : "storage"] = isAsync ? "async" : _skipsSync ? "memory" : (string?)config["storage"];
        config["metadata"] = asksForSenders ? new JsonObject { ["bayou.sender"] = "on" } : null;
        config["subject_transform"] = Random.Chance(0.3)
            ? new JsonObject { ["src"] = "pubs.*", ["dest"] = "pubs.$1." + Random.Pick("{{partition(2,1)}}", "{{partition(2)}}", "{{random(2)}}") }
            : null;

        // After a power cut a message may be stored again, which subscribers and copies would see as a repeat.
        if (!_skipsSync && Random.Chance(0.5))
        {
            config["republish"] = new JsonObject { ["src"] = "pubs.>", ["dest"] = "pubs-seen.>" };
            _subscriber = _stream.Connect("subscriber").Nats;
            _subscriber.Subscribe("pubs-seen.>", OnRepublished);
        }

        await _stream.CreateAsync();
    }

    public override Task RunAsync()
    {
        if (_subscriber is { } subscriber)
        {
            var ways = new Ways(this, [_stream.Site]);
            _publications.Issued = message => ways.IfQuiet(message, () => OweRepublishing(subscriber, message));
        }

        return Task.WhenAll([.. Enumerable.Range(0, Random.Next(1, 4)).Select(_ => PublishAsync()), ChangeAsync()]);
    }

    public override async Task SettleAsync()
    {
        await this.RequireWriteAsync(_publications.Stored.Kind, PublishPlainAsync);
        if (_subscriber is not null)
        {
            await ProbeRepublishingAsync();
        }

        await _stream.RestAsync();
        var stored = await _stream.AuditAsync(_stream.Owner);
        ExcuseUnsynced(stored);
        _publications.Judge(stored, _publications.Stored);
        _republished.FindAll(one => Ledger.Find(stored.Find(other => other.Sequence == one.Sequence)?.Payload) != one.Message)
            .ForEach(one => _publications.Republished.Report("names a sequence that has not its message", one.Message));
        await Task.WhenAll(_copies.Select(copy => copy.CheckAsync(stored, _stream.Owner, backup: null)));
        await _stream.CheckListsAsync();
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) => _stream.InBackupAsync(backup, async auditor =>
    {
        var stored = await _stream.AuditAsync(auditor);
        _publications.Judge(stored, _publications.Stored.InBackup(backup));
        await Task.WhenAll(_copies.Select(copy => copy.CheckAsync(stored, auditor, backup)));
    });

    private void OweRepublishing(NatsClient subscriber, Message message)
    {
        if (message.AcknowledgedAt is not null && Ways.WasThere(subscriber, message))
        {
            Ledger.Count("publishes: owed to a subscriber");
            _publications.Republished.Expect(message);
        }
    }

    private async Task ProbeRepublishingAsync()
    {
        Message? probe = null;
        if (!await World.EventuallyAsync(async () =>
        {
            probe = await PublishPlainAsync();
            await World.WaitAsync(0.5);
            return _publications.Republished.HasArrived(probe);
        }))
        {
            _publications.Republished.Report("gets nothing after the faults", probe!);
        }
    }

    private void OnRepublished(NatsMessage seen)
    {
        if (_publications.Republished.Receive(seen.Payload, $"with {seen.Headers}") is { } message)
        {
            _republished.Add((message, StreamViews.SequenceOf(seen)));
        }
    }

    /// <summary>A power cut takes the newest messages of a stream that does not wait for the sync.</summary>
    private void ExcuseUnsynced(List<StoredMessage> stored)
    {
        var (troubles, kept) = (_stream.Site.Troubles, stored.Select(one => Ledger.Find(one.Payload)).ToHashSet());
        foreach (var message in _publications.Stored.Missing.Where(message => _skipsSync && !kept.Contains(message)).ToList())
        {
            if (troubles.LastPowerCut >= message.SentAt && troubles.AreBetween(message.SentAt, message.AcknowledgedAt!.Value + TimeSpan.FromSeconds(1)))
            {
                Ledger.Count("publishes: lost with the power, as allowed");
                _publications.Stored.Excuse(message, "the power was cut before its sync", since: message.SentAt);
            }
        }
    }

    private async Task PublishAsync()
    {
        var client = _stream.Connect("publisher");
        var batches = new BatchPublisher(this, _publications, client);
        List<Func<Task>> ways = [() => ExpectAsync(client), () => ExpectAsync(client), () => SendWindowAsync(client), batches.PublishFastAsync];
        ways.AddRange((bool)_stream.Config["allow_atomic"]! ? [batches.PublishAtomicAsync] : []);
        while (await PauseAsync(1))
        {
            if (await client.Nats.WaitConnectedAsync(TimeSpan.FromSeconds(2)))
            {
                await (Random.Chance(0.03) ? SendAndLeaveAsync() : Random.Chance(0.03) ? TraceAsync(client) : Random.Pick(ways)());
            }
        }
    }

    private async Task<Message> PublishPlainAsync()
    {
        var message = _publications.Issue(_stream.Owner);
        _publications.Note([message], new ApiAnswer(await _stream.Owner.Nats.RequestAsync(message.Subject, message.Payload)));
        return message;
    }

    /// <summary>Publishes on the condition that the newest message is the one that it has read, while others publish too.</summary>
    private async Task ExpectAsync(JetStreamClient client)
    {
        var filter = Random.Pick("pubs.>", "pubs.>", "pubs.a");
        var newest = (await client.CallAsync("STREAM.MSG.GET.PUBS", new JsonObject { ["last_by_subj"] = filter }))["message"] is { } found
            ? StoredMessage.Of(found)
            : null;
        await PauseAsync(0.1);
        var (message, sequence) = (_publications.Issue(client), $"{newest?.Sequence ?? 0}");
        var condition = Random.Pick<Headers>(
            [("Nats-Expected-Last-Sequence", sequence)],
            [("Nats-Expected-Last-Subject-Sequence", sequence)],
            [("Nats-Expected-Last-Subject-Sequence", sequence), ("Nats-Expected-Last-Subject-Sequence-Subject", filter)],
            [("Nats-Expected-Last-Msg-Id", newest?.Headers[JetStreamClient.MessageId] ?? "none")],
            [("Nats-Expected-Stream", "PUBS")]);
        Headers headers = [.. _publications.DrawHeaders(message, needsId: true), .. condition];
        var answer = await client.PublishAsync(message, headers, [WrongLastId, ApiAnswer.WrongLastSequence, ApiAnswer.LastSequenceInFlux]);
        Ledger.Count(answer.IsSuccess ? "expectations: met" : "expectations: others");
        if (answer.IsSuccess)
        {
            _publications.Sequences[message] = (long)answer["seq"]!;
        }
    }

    /// <summary>Sends messages without waiting, some without a reply subject. The ack of a later one vouches for those while there are no troubles.</summary>
    private async Task SendWindowAsync(JetStreamClient client)
    {
        var window = Enumerable.Range(0, Random.Size(2, 25)).Select(_ => _publications.Issue(client)).ToList();
        var silent = window[..^1].FindAll(_ => Random.Chance(0.3));
        _publications.Series.Add(window);
        await Task.WhenAll(window.Select(async message =>
        {
            var headers = _publications.DrawHeaders(message);
            if (silent.Contains(message))
            {
                client.Nats.Publish(message.Subject, message.Payload, headers);
            }
            else
            {
                _publications.Note([message], new ApiAnswer(await client.Nats.RequestAsync(message.Subject, message.Payload, headers)));
            }
        }));
        if (window.Except(silent).All(static message => message.AcknowledgedAt is not null) && _stream.IsCalmSince(window[0].SentAt))
        {
            silent.ForEach(message => message.Acknowledge($"none of its own, but that of {window[^1]}"));
        }
    }

    private async Task SendAndLeaveAsync()
    {
        var client = _stream.Connect("visitor");
        await client.Nats.WaitConnectedAsync(TimeSpan.FromSeconds(2));
        _publications.Series.Add([.. Enumerable.Range(0, Random.Size(1, 20)).Select(_ => _publications.Issue(client))]);
        _publications.Series[^1].ForEach(message => client.Nats.Publish(message.Subject, message.Payload, replyTo: client.Nats.NewInbox()));
        await client.Nats.CloseAsync(isCrash: Random.Chance(0.3));
    }

    private async Task TraceAsync(JetStreamClient client)
    {
        var (message, inbox, isOnlyTraced) = (_publications.Issue(client), client.Nats.NewInbox(), Random.Chance(0.5));
        using var subscription = client.Nats.Subscribe(inbox, _ => Ledger.Count("publishes: traces"));
        Headers headers = [("Nats-Trace-Dest", inbox), ("Nats-Trace-Only", isOnlyTraced ? "true" : "false")];
        _publications.Note([message], new ApiAnswer(await client.Nats.RequestAsync(message.Subject, message.Payload, headers, TimeSpan.FromSeconds(1))));
        if (isOnlyTraced)
        {
            message.Refuse("it is only traced");
        }
    }

    private async Task ChangeAsync()
    {
        while (await PauseAsync(5))
        {
            if (!_skipsSync && _copies.Count < 3 && Random.Chance(0.6))
            {
                _copies.Add(new LocalCopy(this, _stream, $"PUBS_COPY{_copies.Count}"));
                await _copies[^1].CreateAsync(_publications.Sequences.Count == 0 ? 1 : Random.Pick(_publications.Sequences.Values));
            }
            else if (Random.Chance(0.2))
            {
                await LocalCopy.TryWrongTransformAsync(this, _stream);
            }
            else if (Random.Pick("none", "s2") is var compression && Step($"sets the compression of PUBS to {compression}"))
            {
                _stream.Config["compression"] = compression;
                await _stream.Owner.CallAsync("STREAM.UPDATE.PUBS", _stream.Config);
            }
        }
    }
}
