using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>Clients of NATS Streaming, with all kinds of subscriptions, on channels with delivery rules, and an operator who changes those channels.</summary>
public sealed class ChannelsWorkload(World world) : Workload(world)
{
    private const string Pattern = "open.*";

    private readonly List<Channel> _channels = [];
    private readonly List<Subscriber> _subscribers = [];
    private Site _home = null!;
    private Account _account = null!;
    private WildcardVisits? _visits;
    private bool _hasWildcards;
    private bool _replacesClients;

    public override double Share => 0.25;

    public override void Configure()
    {
        (_home, _account) = (Random.Pick(World.Sites), Random.Pick(World.Accounts));
        (_hasWildcards, _replacesClients) = (Random.Chance(0.4), Random.Chance(0.3));
        _home.Settings.Block("bayou")["wildcard_subscriptions"] = _hasWildcards;
        _home.Settings.Block("bayou")["duplicate_clients"] = _replacesClients ? "replace" : "ask";
        _home.Settings.Block("streaming")["replace_durable"] = Random.Chance(0.3);
        for (var (number, count) = (1, Random.Next(2, 4)); number <= count; number++)
        {
            var rules = ChannelRules.Draw(Random, isOpen: number != 2 || Random.Chance(0.2));
            _channels.Add(new Channel(World, _account, $"{(rules.IsOpen ? "open" : "ruled")}.{number}", rules));
            rules.WriteTo(_home.Settings, _channels[^1].Name, _channels[^1].Letters);
        }

        Tell($"has at {_home} in {_account} {_home.Settings["bayou"]!["channels"]!.ToJsonString()} {_home.Settings["streaming"]!.ToJsonString()}");
    }

    public override async Task SetUpAsync()
    {
        // The third channel has no readers by name yet, so a publisher creates it.
        foreach (var channel in _channels.Take(2))
        {
            AddReader([channel], new StanSubscription(channel.Name), isDurable: true, isQueue: channel.Rules.OrderBy is not null || Random.Chance(0.4));
            if (Random.Chance(0.5))
            {
                AddReader([channel], new StanSubscription(channel.Name), isDurable: !channel.Rules.IsOpen, isQueue: channel.Rules.IsOpen || Random.Chance(0.5));
            }
        }

        if (_hasWildcards)
        {
            var open = _channels.FindAll(static channel => channel.Rules.IsOpen);
            AddReader(open, new StanSubscription(Pattern), Random.Chance(0.7), Random.Chance(0.3));
            _visits = new WildcardVisits(new SiteOperator(this, _home), _account, Pattern, open);
        }

        // A work queue keeps no message for a durable that comes later. A subscriber that never succeeds reports that itself.
        await World.EventuallyAsync(() => Task.FromResult(_subscribers.TrueForAll(static subscriber => subscriber.Reader?.ConfirmedAt is not null)));
        foreach (var channel in _channels.Where(static channel => channel.Rules.MaxDeliveries > 0))
        {
            var readers = channel.Readers.ToList();
            Detach(new ChannelAudit(this, _home, _account).FollowAsync(
                new StanSubscription(channel.Letters),
                letter => readers.ForEach(reader => reader.TakeLetter(letter, reader.Owed)),
                Task.Delay(Timeout.InfiniteTimeSpan, World.Time, World.Ended)));
        }
    }

    public override Task RunAsync() => Task.WhenAll(
    [
        .. Enumerable.Range(0, Random.Next(1, 3)).Select(_ => PublishAsync()), DisturbAsync(), _visits?.RunAsync() ?? Task.CompletedTask,
        new Namesakes(new SiteOperator(this, _home), _account, _hasWildcards).RunAsync(),
    ]);

    public override async Task SettleAsync()
    {
        var (audit, publisher) = (new ChannelAudit(this, _home, _account), new Application(this, _home, _home, _account, NewClientName("publisher")));
        foreach (var channel in _channels)
        {
            if (!await World.EventuallyAsync(() => PublishAsync(publisher, channel, size: 1)))
            {
                channel.Stored.Report("takes no message after the faults", channel.Messages[^1]);
            }

            var sequences = await audit.ReadIntoAsync(channel, channel.Stored);
            foreach (var sequence in sequences.Where(channel.Removed.Contains))
            {
                channel.Stored.Report("has a message that was removed", channel.Seen[sequence]);
            }
        }

        await Task.WhenAll(_channels.SelectMany(static channel => channel.Readers).Distinct().Select(static reader => reader.CheckMovesAsync()));
        await (_visits?.CheckAsync() ?? Task.CompletedTask);
        await CheckDuplicateAsync(publisher);
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original != _home)
        {
            return;
        }

        var audit = new ChannelAudit(this, backup.Copy, _account);
        await Task.WhenAll(_channels.Select(channel => audit.ReadIntoAsync(channel, channel.Stored.InBackup(backup))));
        await Task.WhenAll(
            _subscribers.DistinctBy(static subscriber => subscriber.Reader)
                .Where(one => one.Reader is { Wish.Durable: not null } reader && reader.ConfirmedAt < backup.BegunAt && !(reader.RetiredAt <= backup.EndedAt))
                .Select(one => audit.ResumeAsync(backup, one.Reader!, one.Application.Id)));
    }

    private Application NewApplication(string role, Site site) => new(this, _home, site, _account, NewClientName(role));

    /// <summary>Clients of other regions and of leaves reach the channels of a region too.</summary>
    private Site DrawSite() => _home.Role == SiteRole.Region && Random.Chance(0.3)
        ? Random.Pick(World.Sites.FindAll(site => site.Role == SiteRole.Region || site.Hubs.Contains(_home)))
        : _home;

    private void AddReader(List<Channel> channels, StanSubscription wish, bool isDurable, bool isQueue)
    {
        var (name, site) = (NewClientName("reader"), DrawSite());
        wish = wish with { Durable = isDurable ? name : null, Queue = isQueue ? $"{name}-group" : null };
        Tell($"reads at {site} with {wish}");
        Reader? shared = null;
        for (var members = isQueue ? Random.Next(1, 4) : 1; members > 0; members--)
        {
            var application = NewApplication("subscriber", site);
            _subscribers.Add(new Subscriber(this, application, () => isDurable || isQueue ? shared ??= Make(application) : Make(application)));
            Detach(_subscribers[^1].RunAsync());
        }

        Reader Make(Application application) => new(World, _account, name, channels, wish, application.Way);
    }

    private async Task PublishAsync()
    {
        var publisher = NewApplication("publisher", DrawSite());
        var lateFrom = World.Now + (World.Storm * Random.NextDouble());
        while (await PauseAsync(0.4))
        {
            var channel = _channels[Random.Next(World.Now < lateFrom ? 2 : _channels.Count)];
            if (channel.IsQuiet)
            {
                continue;
            }

            await publisher.OpenAsync();
            var burst = Enumerable.Range(0, Random.Chance(0.05) ? Random.Next(2, 20) : 1).Select(_ => Random.Size(1, Random.Chance(0.02) ? 50_000 : 2000));
            await Task.WhenAll(burst.Select(size => PublishAsync(publisher, channel, size)));
        }
    }

    /// <summary>Publishes a new message, and with a window for duplicates sends its guid again; returns whether it is acknowledged.</summary>
    private async Task<bool> PublishAsync(Application publisher, Channel channel, int size)
    {
        var session = await publisher.OpenAsync();
        var (message, isInDoubt, isRepeated) = (channel.Issue(publisher.Id, size), false, Random.Chance(0.1));
        for (var tries = channel.Rules.Deduplicates ? 3 : 1; ; tries--)
        {
            var answer = await session.PublishAsync(channel.Name, channel.Wrap(message), message.Name);
            isInDoubt |= answer.IsInDoubt || answer.IsSuccess;
            if (answer.IsSuccess)
            {
                message.Acknowledge($"at {session.Nats.Server}");
            }
            else
            {
                message.Note(publisher.Id, $"gets {answer}");
            }

            if (tries > 1 && (!answer.IsSuccess || isRepeated))
            {
                await World.WaitAsync(0.2);
                continue;
            }

            if (!isInDoubt)
            {
                message.Refuse($"{answer}");
            }

            return message.AcknowledgedAt is not null;
        }
    }

    private async Task DisturbAsync()
    {
        var (commands, hasOperator) = (new ChannelCommands(new SiteOperator(this, _home), _account, _channels, _subscribers), Random.Chance(0.8));
        for (var latecomers = 0; await PauseAsync(3);)
        {
            var random = new Random(Random.Next());
            if (hasOperator && random.Chance(0.6))
            {
                await commands.RunOneAsync(random);
            }
            else if (random.Chance(0.3))
            {
                await UseTakenIdAsync(random.Pick(_subscribers).Application, isCrash: random.Chance(0.5));
            }
            else if (latecomers++ < 3)
            {
                AddLatecomer(random);
            }
        }
    }

    private void AddLatecomer(Random random)
    {
        var channel = random.Pick(_channels.FindAll(static channel => channel.Rules.IsOpen));
        var wish = new StanSubscription(channel.Name)
        {
            Start = random.Pick(Enum.GetValues<StartPosition>()),
            StartSequence = random.Pick<long>([0, .. channel.Seen.Keys]),
            StartAgo = random.Seconds(0.1, 30),
        };
        AddReader([channel], wish, isDurable: random.Chance(0.4), isQueue: false);
    }

    /// <summary>Under faults either client may win, since the server cannot tell a late answer from none.</summary>
    private async Task UseTakenIdAsync(Application holder, bool isCrash)
    {
        if (Step($"connects a second client as {holder.Id}"))
        {
            holder.IsDisturbed = true;
            var second = new Application(this, _home, _home, _account, holder.Id);
            Ledger.Count($"streaming sessions: a taken id is {((await second.TryOpenAsync()).IsSuccess ? "given" : "not given")}");
            await second.EndAsync(isCrash);
        }
    }

    private async Task CheckDuplicateAsync(Application holder)
    {
        var (second, answer) = (new Application(this, _home, _home, _account, holder.Id), new StanAnswer(StanAnswer.Lost));
        holder.IsDisturbed = true;
        var isRight = await World.EventuallyAsync(async () =>
        {
            var session = await holder.OpenAsync();
            answer = await second.TryOpenAsync();
            var isEnded = answer.IsSuccess && await World.InTimeAsync(session.Ended, TimeSpan.FromSeconds(15));
            await second.EndAsync(isCrash: false);
            return _replacesClients ? isEnded : answer.Error == StanAnswer.AlreadyRegistered;
        });
        if (!isRight)
        {
            Ledger.Report($"streaming session: a taken id is not {(_replacesClients ? "handed over" : "refused")}", $"{holder.Id} gets {answer}");
        }

        await holder.EndAsync(isCrash: false);
    }
}
