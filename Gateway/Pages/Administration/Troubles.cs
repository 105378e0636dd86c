using System.Text.Json;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Makes the list that the dashboard and <c>bayou cluster status</c> show. All is well if it is empty. Pure.</summary>
internal static class Troubles
{
    /// <summary>Twice the interval of the backups that the manual advises.</summary>
    private static readonly TimeSpan UsualBackupAge = TimeSpan.FromHours(2);

    /// <summary>Streams for dead letters that get an entry each.</summary>
    private const int MaxLetterBoxes = 5;

    public static IEnumerable<Trouble> OfCluster(ClusterSummary cluster, Census census)
    {
        if (!cluster.Formed)
        {
            yield return new("this server does not belong to a cluster yet", "start the other servers; the log says which it waits for");
        }

        if (cluster.Silos.Where(static silo => silo.State != SiloState.Alive).Select(static silo => silo.NodeId).ToList() is [_, ..] down)
        {
            yield return new($"{Names(down)} down", "start each again, or remove one that is lost with \"bayou cluster remove\"") { Page = ["servers"] };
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
                yield return new(
                    $"{names[0] ?? "the metadata"}{More(names.Count)} {(names.Count > 1 ? "have" : "has")} {what}",
                    $"{advice}; see \"bayou cluster groups --state {state}\"");
            }
        }

        static string Names(List<string> servers) =>
            servers is [var only] ? $"server {only} is" : $"servers {string.Join(", ", servers.Order(StringComparer.Ordinal))} are";
    }

    /// <summary>A trouble that several servers have is one entry.</summary>
    public static IEnumerable<Trouble> OfServers(ClusterSummary cluster, Census census) =>
        from told in cluster.Troubles.OrderBy(static told => told.Node, StringComparer.Ordinal)
        group told.Node by told.Trouble into same
        let waiting = same.Key.Outbox is null ? 0 : census.Channels.FirstOrDefault(channel => channel.Name == same.Key.Outbox)?.Count?.Messages ?? 0
        let outbox = waiting > 0 ? $"; the outbox {same.Key.Outbox} holds {ConfigChanges.Count(waiting, "message")}" : ""
        let servers = cluster.Silos.Count > 1 ? same.Distinct(StringComparer.Ordinal).ToList() : null
        select new Trouble(same.Key.Problem + outbox, same.Key.Advice) { Servers = servers };

    public static IEnumerable<Trouble> OfRegions(IEnumerable<StreamHome> homes) =>
        homes.Count(static stream => stream.Conflict is not null) is > 0 and var count
            ? [new($"{count} streams share a name or subjects across regions", "save and delete one, or change its subjects") { Page = ["regions"] }]
            : [];

    public static IEnumerable<Trouble> OfReaders(Census census)
    {
        if (Find(static reader => reader.IsStuck) is [var stuck, ..] allStuck)
        {
            yield return new(
                $"keys are blocked, or given-up messages wait for their dead letters, at consumer {stuck.Name} of {stuck.Stream}{More(allStuck.Count)}",
                $"\"bayou consumer show {stuck.Stream} {stuck.Name}\" has the reason and the repair")
            { Page = ["consumers", stuck.Stream, stuck.Name!] };
        }

        if (Find(static reader => reader is { IsConsumer: true, IsStalled: true }) is [var stalled, ..] allStalled)
        {
            yield return new(
                $"consumer {stalled.Name} of {stalled.Stream}{More(allStalled.Count)} {(allStalled.Count > 1 ? "are" : "is")} stalled",
                $"start or repair the workers; \"bayou consumer show {stalled.Stream} {stalled.Name}\" has the reason")
            { Page = allStalled.Count > 1 ? ["consumers"] : ["consumers", stalled.Stream, stalled.Name!] };
        }

        if (Find(static reader => reader is { IsConsumer: false, IsStalled: true }).Count is > 0 and var count)
        {
            yield return new(
                $"{ConfigChanges.Count(count, "subscription")} {(count > 1 ? "are" : "is")} stalled",
                "start or repair the clients; see \"bayou channel subscriptions\"")
            { Page = ["subscriptions"] };
        }

        List<ConsumerOverview> Find(Func<ReaderCount, bool> matches) =>
        [
            .. census.Channels.SelectMany(channel => channel.Readers.Where(matches).Select(reader => ConsumerOverview.Of(channel, reader)))
                .OrderBy(static row => $"{row.Stream} {row.Name}", StringComparer.Ordinal),
        ];
    }

    public static IEnumerable<Trouble> OfLetters(Census census)
    {
        var writers = census.Channels
            .SelectMany(static channel => channel.Readers.Where(static reader => reader.DeadLetters is not null).Select(reader => (channel, reader)))
            .ToLookup(static one => (one.reader.IsConsumer, one.reader.DeadLetters), static one => ConsumerOverview.Of(one.channel, one.reader));
        var boxes = census.Channels.Where(box => box.Count is { Messages: > 0 } && writers.Contains((box.IsStream, box.Name)))
            .Where(static box => LetterBox.NeedsOperator(box.Readers.Count, DeniesDeletes(box)))
            .OrderBy(static box => box.Name, StringComparer.Ordinal).ToList();
        foreach (var box in boxes.Take(MaxLetterBoxes))
        {
            var problem = $"{(box.IsStream ? "stream" : "channel")} {box.Name} holds {ConfigChanges.Count(box.Count!.Messages, "dead letter")}";
            yield return writers[(box.IsStream, box.Name)].ToList() switch
            {
                _ when !box.IsStream => new(problem, "repair the subscriber, send them again, and purge the channel") { Page = ["messages", box.Name] },
                [var only] => new(problem, $"repair the worker, then resend or drop them; see \"bayou consumer dead-letters {only.Stream} {only.Name}\"")
                { Page = ["consumers", only.Stream, only.Name!] },
                _ => new(problem, $"repair the workers, then resend or drop them; \"bayou stream messages {box.Name}\" names their consumers")
                { Page = ["messages", "stream", box.Name] },
            };
        }

        if (boxes.Count > MaxLetterBoxes)
        {
            yield return new($"{boxes.Count} streams or channels hold dead letters in all", "settle those that are named, and the next ones are shown");
        }

        static bool DeniesDeletes(CountedChannel box) =>
            !box.Config.IsEmpty && JsonElement.Parse(box.Config.Span).TryGetProperty("deny_delete", out var denies) && denies.ValueKind == JsonValueKind.True;
    }

    /// <summary>A cluster that never had a backup is well, as on a developer's machine, unless its configuration expects one.</summary>
    public static IEnumerable<Trouble> OfBackups(ClusterSummary cluster, TimeSpan? maxAge, DateTimeOffset now)
    {
        const string Advice = "run \"bayou backup\" and read what it says, or change bayou.max_backup_age";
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

    private static string More(int count) => count > 1 ? $" and {count - 1} more" : "";
}
