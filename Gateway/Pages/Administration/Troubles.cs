using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Makes the list that the dashboard and <c>bayou cluster status</c> show. All is well if it is empty. Pure.</summary>
internal static class Troubles
{
    /// <summary>Twice the interval of the backups that the manual advises.</summary>
    private static readonly TimeSpan UsualBackupAge = TimeSpan.FromHours(2);

    /// <summary>Streams for dead letters that get an entry each.</summary>
    public const int MaxLetterBoxes = 5;

    public static IEnumerable<Trouble> OfCluster(ClusterSummary cluster, Census census)
    {
        if (!cluster.Formed)
        {
            yield return new("this server does not belong to a cluster yet", "start the other servers; the log says which it waits for");
        }

        if (cluster.Silos.Where(static silo => silo.State != SiloState.Alive).Select(static silo => silo.NodeId).ToList() is [_, ..] down)
        {
            yield return new($"{Names(down)} down", "start each again, or remove one that is lost with \"bayou cluster remove NAME\"") { Page = ["servers"] };
        }

        var alive = cluster.Silos.Where(static silo => silo.State == SiloState.Alive).Select(static silo => silo.NodeId);
        if (alive.Intersect(cluster.Unanswered.Concat(census.Unanswered), StringComparer.Ordinal).ToList() is [_, ..] silent)
        {
            yield return new($"{Names(silent)} not answering, so this list may lack something", "check the load and the log there") { Page = ["servers"] };
        }

        (Func<GroupSummary, bool> Has, string What, string Advice, string State)[] states =
        [
            (static group => !group.Quorum, "no majority", "start their servers", "no_quorum"),
            (static group => group.UnderReplicated, "too few replicas", "start or replace their servers, or wait while they catch up", "under_replicated"),
            (static group => group.Damaged, "a damaged replica", "check the disk, and keep the other replicas up for the repair", "damaged"),
            (static group => group.Stopped, "a replica that a fault has stopped", "report the exception in the log, and restart that server", "stopped"),
        ];
        foreach (var (has, what, advice, state) in states)
        {
            if (cluster.Groups.Where(has).Select(static group => group.Stream ?? group.Channel).OrderBy(static name => name is null).ToList() is [_, ..] names)
            {
                var which = names switch
                {
                    [null] => "the metadata",
                    [_, .., null] => $"{names[0]}{More(names.Count - 1)}, and the metadata,",
                    _ => names[0] + More(names.Count),
                };
                var servers = cluster.Groups.Where(has).SelectMany(static group => group.Replicas).Where(static replica => replica.State != ReplicaState.Ok)
                    .Select(static replica => replica.NodeId).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).ToList();
                yield return new(
                    $"{which} {(names.Count > 1 ? "have" : "has")} {what}{(servers is [] ? "" : $"; look at {string.Join(", ", servers)}")}",
                    $"{advice}; see \"bayou cluster groups --state {state}\"")
                { Page = ["servers"] };
            }
        }

        // A group wants no more replicas than there are servers, so a removal leaves it whole. The server's own streams cannot be edited to ask for fewer.
        var lacking = census.Channels.Where(static stream => !ServerStreams.IsOwn(stream.Name))
            .Select(static stream => (stream.Name, Has: stream.Replicas, Asked: (int?)stream.ReadConfig()?["num_replicas"]))
            .Where(static stream => stream.Has < stream.Asked).OrderBy(static stream => stream.Name, StringComparer.Ordinal).ToList();
        if (lacking is [var first, ..])
        {
            var others = lacking.Count > 1 ? $", and {lacking.Count - 1} more {(lacking.Count > 2 ? "have" : "has")} too few" : "";
            yield return new(
                $"stream {first.Name} has {first.Has} of the {first.Asked} replicas that it asks for{others}",
                $"start another server, or ask for fewer with \"bayou stream edit {first.Name} --replicas {first.Has}\"")
            { Page = ["streams", first.Name] };
        }

        static string Names(List<string> servers) =>
            servers is [var only] ? $"server {only} is" : $"servers {string.Join(", ", servers.Order(StringComparer.Ordinal))} are";
    }

    /// <summary>A trouble that several servers or gateways have is one entry.</summary>
    public static IEnumerable<Trouble> OfServers(ClusterSummary cluster, Census census, params GatewayTroubles[] gateways) =>
        from told in cluster.Troubles.Concat(gateways.SelectMany(static gateway => gateway.Troubles.Select(trouble => (Node: gateway.Name, Trouble: trouble))))
            .OrderBy(static told => told.Node, StringComparer.Ordinal)
        group told.Node by told.Trouble into same
        let waiting = same.Key.Outbox is null ? 0 : census.Channels.FirstOrDefault(channel => channel.Name == same.Key.Outbox)?.Count?.Messages ?? 0
        let outbox = waiting > 0 ? $"; the outbox {same.Key.Outbox} holds {ConfigChanges.Count(waiting, "message")}" : ""
        let servers = cluster.Silos.Count + gateways.Length > 1 ? same.Distinct(StringComparer.Ordinal).ToList() : null
        select new Trouble(same.Key.Problem + outbox, same.Key.Advice)
        {
            Servers = servers,
            Page = same.Key.Stream is { } stream ? ["streams", stream] : same.Key.Page is { } page ? [page] : null,
        };

    public static IEnumerable<Trouble> OfRegions(IEnumerable<StreamHome> homes) =>
        homes.Count(static stream => stream.Conflict is not null) is > 0 and var count
            ? [new($"{count} streams share a name or subjects across regions", "save and delete one, or change its subjects") { Page = ["regions"] }]
            : [];

    public static IEnumerable<Trouble> OfReaders(Census census)
    {
        foreach (var reason in census.Channels.SelectMany(static channel => channel.Readers).Select(WhyStuck).OfType<string>().Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal))
        {
            var allStuck = Find(reader => WhyStuck(reader) == reason);
            var stuck = allStuck[0];
            yield return OfConsumer(
                $"{reason} at consumer {stuck.Name} of {stuck.Stream}{More(allStuck.Count)}", stuck, "show",
                static source => $"{source} has the reason and the repair");
        }

        if (Find(static reader => reader is { IsConsumer: true, IsStalled: true, IsStuck: false }) is [var stalled, ..] allStalled)
        {
            var stuckCount = Find(static reader => reader is { IsConsumer: true, IsStalled: true, IsStuck: true }).Count;
            var state = $"{(allStalled.Count > 1 ? "are" : "is")} stalled{(stuckCount > 0 ? $"; so {ListedAbove(stuckCount)}" : "")}";
            var trouble = OfConsumer(
                $"consumer {stalled.Name} of {stalled.Stream}{More(allStalled.Count)} {state}", stalled, "show",
                static source => $"start or repair the workers; {source} has the reason");
            yield return allStalled.Count > 1 ? trouble with { Page = ["consumers"] } : trouble;
        }

        if (Find(static reader => reader is { IsConsumer: false, IsStalled: true }).Count is > 0 and var count)
        {
            yield return new(
                $"{ConfigChanges.Count(count, "subscription")} {(count > 1 ? "are" : "is")} stalled",
                "start or repair the clients; see \"bayou channel subscriptions\"")
            { Page = ["subscriptions"] };
        }

        static string ListedAbove(int count) => count > 1 ? $"are {count} that are listed above" : "is one that is listed above";

        List<ConsumerOverview> Find(Func<ReaderCount, bool> matches) =>
        [
            .. census.Channels.SelectMany(channel => channel.Readers.Where(matches).Select(reader => ConsumerOverview.Of(channel, reader)))
                .OrderBy(static row => $"{row.Stream} {row.Name}", StringComparer.Ordinal),
        ];
    }

    /// <summary>A work queue or a stream of interest keeps what was given up for ever. Limits remove it from any other stream in time.</summary>
    public static IEnumerable<Trouble> OfAbandonedJobs(Census census)
    {
        var all = census.Channels.SelectMany(static channel => channel.Readers.Where(static reader => reader.Abandoned > 0).Select(reader => (channel, reader)))
            .Where(static one => (string?)one.channel.ReadConfig()?["retention"] is "workqueue" or "interest")
            .OrderBy(static one => $"{one.channel.Stream} {one.reader.Name}", StringComparer.Ordinal).ToList();
        if (all is [var (stream, consumer), ..])
        {
            var others = all.Count > 1 ? $"; {ConfigChanges.Count(all.Count, "consumer")} have such messages" : "";
            yield return new(
                $"stream {stream.Stream} keeps {ConfigChanges.Count((long)consumer.Abandoned, "message")} that consumer {consumer.Name} has given up{others}",
                "name a stream as bayou.dead_letters in the consumer's settings (--dead-letters) and resend the letters, or remove each message with "
                    + $"\"bayou channel delete-message '{stream.Channel}' SEQUENCE\"")
            { Page = ["consumers", stream.Stream, consumer.Name] };
        }
    }

    public static IEnumerable<Trouble> OfMissingLetterStreams(Census census)
    {
        // A letter may be the only copy of its message, so the advice keeps it as safe as the original was.
        var replicas = census.Channels.GroupBy(static channel => channel.Stream, StringComparer.Ordinal)
            .ToDictionary(static same => same.Key, static same => same.Max(static channel => channel.Replicas), StringComparer.Ordinal);
        return FindWriters(census).Where(writers => writers.Key.IsConsumer && !replicas.ContainsKey(writers.Key.Box))
            .OrderBy(static writers => writers.Key.Box, StringComparer.Ordinal).Take(MaxLetterBoxes)
            .Select(writers => (writers.Key.Box, First: writers.First(), Count: writers.Count(), Replicas: writers.Max(writer => replicas[writer.Stream])))
            .Select(static one => new Trouble(
                $"there is no stream {one.Box} for the dead letters of consumer {one.First.Name} of {one.First.Stream}{More(one.Count)}",
                $"create it with \"bayou stream add {one.Box} --replicas {Math.Max(1, one.Replicas)} --discard new\" and a limit such as --max-bytes, "
                    + "move it here if it is in another region, or give the consumer another with --dead-letters")
            { Page = ["consumers", one.First.Stream, one.First.Name!] });
    }

    /// <summary>The streams and channels for dead letters whose messages only an operator can settle.</summary>
    public static List<CountedChannel> FindLetterBoxes(Census census)
    {
        var writers = FindWriters(census);
        return
        [
            .. census.Channels.Where(box => box.Count is { Messages: > 0 } && writers.Contains((box.IsStream, box.Name)))
                .Where(static box => LetterBox.NeedsOperator(box.Readers.Count, (bool?)box.ReadConfig()?["deny_delete"] == true))
                .OrderBy(static box => box.Name, StringComparer.Ordinal),
        ];
    }

    /// <param name="census">The streams and their consumers.</param>
    /// <param name="oldest">The oldest message of each stream for letters, as far as it is known.</param>
    public static IEnumerable<Trouble> OfLetters(Census census, IReadOnlyDictionary<string, ShownMessage>? oldest = null)
    {
        var (writers, boxes) = (FindWriters(census), FindLetterBoxes(census));
        foreach (var box in boxes.Take(MaxLetterBoxes))
        {
            if (box.IsStream && oldest?.GetValueOrDefault(box.Name) is { } first && !MayBeLetter(first, box))
            {
                yield return OfStray(box, first.Sequence);
                continue;
            }

            var problem = $"{(box.IsStream ? "stream" : "channel")} {box.Name} holds {ConfigChanges.Count(box.Count!.Messages, "dead letter")}";
            var consumers = writers[(box.IsStream, box.Name)].ToList();
            var named = oldest?.GetValueOrDefault(box.Name) is { } letter ? consumers.Find(one => (one.Stream, one.Name) == OriginOf(letter, box)) : null;
            yield return consumers switch
            {
                _ when !box.IsStream => new(problem, "repair the subscriber, send them again, and purge the channel") { Page = ["messages", box.Name] },
                [var only] => OfWriter(problem, only),
                _ when named is not null => OfWriter($"{problem}, the oldest from consumer {named.Name} of {named.Stream}", named),
                _ => new(problem, $"repair the workers, then resend or drop them; \"bayou stream messages {box.Name}\" names their consumers")
                { Page = ["messages", "stream", box.Name] },
            };
        }

        if (boxes.Count > MaxLetterBoxes)
        {
            yield return new($"{boxes.Count} streams or channels hold dead letters in all", "settle those that are named, and the next ones are shown");
        }

        // The advice for a stray is to purge it. So a letter counts as one unless its stream has answered, and lacks that consumer.
        bool MayBeLetter(ShownMessage message, CountedChannel box) => OriginOf(message, box) is { } origin
            && (writers[(true, box.Name)].Any(consumer => (consumer.Stream, consumer.Name) == origin)
                || !census.Channels.Any(channel => channel.Stream == origin.Stream && channel.Count is not null));

        static (string Stream, string? Consumer)? OriginOf(ShownMessage message, CountedChannel box) =>
            DeadLetterHeaders.Read(message.Headers.Span) is { } origin
                ? (ChannelKey.PrefixOf(ChannelKey.Parse(box.Name).Account) + origin.Stream, origin.Consumer)
                : null;

        static Trouble OfWriter(string problem, ConsumerOverview consumer) =>
            OfConsumer(problem, consumer, "dead-letters", static source => $"repair the worker, then resend or drop them; see {source}");
    }

    /// <summary>A cluster that never had a backup is well, as on a developer's machine, unless its configuration expects one.</summary>
    public static IEnumerable<Trouble> OfBackups(ClusterSummary cluster, TimeSpan? maxAge, DateTimeOffset now)
    {
        const string Advice = "run \"bayou backup --to DIRECTORY\" and read what it says, or change bayou.max_backup_age";
        if (!cluster.Formed || maxAge <= TimeSpan.Zero)
        {
            return [];
        }

        // Another process has noted the time, so only the time of day can tell the age.
        TimeSpan? passed = cluster.BackedUpAt is { } begun ? TimeSpan.FromTicks(now.UtcTicks - begun.UtcTicks) : null;
        return passed switch
        {
            null when maxAge is not null => [new("there has been no backup of everything", Advice)],
            { } age when age > (maxAge ?? UsualBackupAge) => [new($"the last backup began {AgeOf(age)} ago", Advice)],
            _ => [],
        };

        // In whole hours the text stays the same for a while, and a screen reader does not read it out at each refresh.
        static string AgeOf(TimeSpan age) =>
            age.TotalHours >= 1 ? ConfigChanges.Count((long)age.TotalHours, "hour") : ConfigChanges.Count(age.Minutes, "minute");
    }

    /// <summary>The advice names a source of details: a command, or in the dashboard the consumer's page.</summary>
    private static Trouble OfConsumer(string problem, ConsumerOverview consumer, string command, Func<string, string> advise) =>
        new(problem, advise($"\"bayou consumer {command} {consumer.Stream} {consumer.Name}\""))
        {
            Page = ["consumers", consumer.Stream, consumer.Name!],
            PageAdvice = advise("the linked page"),
        };

    /// <summary>No command for dead letters finds an ordinary message, or the letter of a consumer that is deleted or names another stream.</summary>
    private static Trouble OfStray(CountedChannel box, ulong sequence) => new(
        $"stream {box.Name} holds {ConfigChanges.Count(box.Count!.Messages, "message")}{(box.Count.Messages > 1 ? ", and the oldest" : " that")} "
            + "is no consumer's letter",
        $"look at message {sequence}, then remove it with \"bayou stream purge {box.Name} --before {sequence + 1}\"")
    { Page = ["messages", "stream", box.Name, $"{sequence}"] };

    private static ILookup<(bool IsConsumer, string Box), ConsumerOverview> FindWriters(Census census) => census.Channels
        .SelectMany(static channel => channel.Readers.Where(static reader => reader.DeadLetters is not null)
            .Select(reader => (reader, Row: ConsumerOverview.Of(channel, reader))))
        .OrderBy(static one => $"{one.Row.Stream} {one.Row.Name}", StringComparer.Ordinal)
        .ToLookup(static one => (one.reader.IsConsumer, one.reader.DeadLetters!), static one => one.Row);

    /// <summary>The keys of a paused consumer are not measured.</summary>
    private static string? WhyStuck(ReaderCount reader) => reader switch
    {
        { IsStuck: false } => null,
        { GivenUp: 0 } => "a key has been blocked for ten minutes or more",
        { BlockedFor.Ticks: > 0 } => "given-up messages block their keys",
        { IsPaused: true } => "given-up messages are not settled",
        _ => "dead letters wait to be stored",
    };

    private static string More(int count) => count > 1 ? $" and {count - 1} more" : "";
}
