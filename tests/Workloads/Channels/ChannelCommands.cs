using System.Text.Json.Nodes;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>An operator with <c>bayou channel</c> and <c>bayou client</c>. Removals name sequences, so one that comes late takes nothing more.</summary>
internal sealed class ChannelCommands(SiteOperator hands, Account account, List<Channel> channels, List<Subscriber> subscribers)
{
    private const string Scratch = "scratch";
    private const int MostMoveTries = 4;

    private Workload Workload => hands.Workload;

    public Task RunOneAsync(Random random)
    {
        var channel = random.Pick(channels);
        var sequence = channel.Seen.Count == 0 ? 0 : random.Pick<long>([.. channel.Seen.Keys]);
        var subscriber = random.Pick(subscribers);
        return random.Next(sequence == 0 ? 3 : 10) switch
        {
            0 => RunAsync(random, random.Pick<string[]>(
                ["channel", "list"], ["channel", "subscriptions"], ["channel", "subscriptions", "--state", "offline"], ["client", "list"],
                ["channel", "search", NameOf(channel), "--text", "m1"], ["channel", "purge", NameOf(channel), "--dry-run"],
                ["channel", "delete", NameOf(channel), "--force", "--dry-run"])),
            1 => RunAsync(random, ["channel", random.Pick("create", "create", "delete"), account.Qualify(Scratch)]),
            2 => RunAsync(random, ["client", "close", account.Qualify(subscriber.Application.Id)], () => subscriber.Application.IsDisturbed = true),
            3 => PurgeAsync(random, channel, sequence),
            4 => DeleteMessageAsync(random, channel, sequence),
            5 => ResendAsync(random, channel, sequence),
            _ => ChangeDurableAsync(random, random.Pick(subscribers.FindAll(static one => one.Reader?.Wish.Durable is not null))),
        };
    }

    private string NameOf(Channel channel) => account.Qualify(channel.Name);

    /// <summary>Runs a command as a step, after a change of the ledger; false unless it is done.</summary>
    private async Task<bool> RunAsync(Random random, string[] line, Action? before = null)
    {
        var (server, killAfter) = (random.Pick(hands.Site.Servers), random.Chance(0.15) ? random.Seconds(0.001, 0.05) : (TimeSpan?)null);
        if (!Workload.Step($"runs bayou {string.Join(' ', line)}"))
        {
            return false;
        }

        before?.Invoke();
        var result = await hands.RunAsync(server, line, killAfter);
        if (result.Errors.Contains("is no name for a channel", StringComparison.Ordinal))
        {
            Workload.Ledger.Report($"command: channel {line[1]} refuses a name{(account.IsGlobal ? "" : " with its account")}", result.Errors);
        }

        return result.IsDone;
    }

    private async Task PurgeAsync(Random random, Channel channel, long before)
    {
        string[] line = ["channel", "purge", NameOf(channel), "--before", $"{before}"];
        if (await RunAsync(random, line, () => channel.Below(before).ForEach(message => channel.Excuse(message, "a purge"))))
        {
            channel.Removed.UnionWith(channel.Seen.Keys.Where(sequence => sequence < before));
        }
    }

    private async Task DeleteMessageAsync(Random random, Channel channel, long sequence)
    {
        if (await RunAsync(random, ["channel", "delete-message", NameOf(channel), $"{sequence}"], () => channel.Excuse(channel.Seen[sequence], "deleted")))
        {
            channel.Removed.Add(sequence);
            await CheckKeptAsync(random.Pick(hands.Site.Servers), channel, sequence);
        }
    }

    /// <summary>A purge by number must keep messages, and not their gaps. It is only a dry run, since one that came late would take more.</summary>
    private async Task CheckKeptAsync(Server server, Channel channel, long deleted)
    {
        var gone = channel.Removed.ToList();
        if (await PlanAsync(keep: 0) is var (_, end) && end - deleted + 2 is var wanted && await PlanAsync(wanted) is var (first, last)
            && last - first + 1 - gone.Count(sequence => sequence >= first) < wanted)
        {
            Workload.Ledger.Report("command: channel purge keeps fewer messages than it is asked to", $"{NameOf(channel)}: {first} to {last} for {wanted}");
        }

        async Task<(long First, long Last)?> PlanAsync(long keep) =>
            await hands.RunAsync(server, ["channel", "purge", NameOf(channel), "--keep", $"{keep}", "--dry-run", "--json"]) is { IsDone: true } result
            && JsonNode.Parse(result.Output)!["effect"] is { } effect && (long?)effect["first_seq"] is { } from && (long?)effect["last_seq"] is { } to
                ? (from, to)
                : null;
    }

    /// <summary>A copy would count for a limit, so such a channel gets none.</summary>
    private Task ResendAsync(Random random, Channel channel, long sequence) => channel.Rules.MaxMessages > 0
        ? Task.CompletedTask
        : RunAsync(random, ["channel", "resend", NameOf(channel), $"{sequence}"], () =>
        {
            var message = channel.Seen[sequence];
            channel.Resent.Add(message);
            channel.Stored.AllowRepeat(message);
            channel.Readers.ForEach(reader => reader.Owed.Allow(message));
        });

    private Task ChangeDurableAsync(Random random, Subscriber subscriber)
    {
        if (subscriber.Reader is not { ConfirmedAt: not null, IsWildcard: false, Wish.Durable: { } durable, Channels: [{ Seen.Count: > 0 } channel] } reader
            || (reader.OwesMove && random.Chance(0.9)))
        {
            return Task.CompletedTask;
        }

        if (reader.Wish.Queue is null && random.Chance(0.2))
        {
            return RunAsync(random, ["channel", "delete-durable", NameOf(channel), durable, "--force"], () => reader.Retire("its durable is deleted"));
        }

        return MoveAsync(random, reader, channel, to: random.Chance(0.3) ? 0 : random.Pick<long>([.. channel.Seen.Keys]));
    }

    /// <summary>Repeats a move that has failed. It may have been stored meanwhile, and the repetition then finds nothing to do.</summary>
    private async Task MoveAsync(Random random, Reader reader, Channel channel, long to)
    {
        var (world, askedAt) = (Workload.World, Workload.World.Now);
        string[] line = ["channel", "move-durable", NameOf(channel), reader.Wish.Durable!, "--to", to == 0 ? "first" : $"{to}"];
        channel.IsQuiet = random.Chance(0.6);
        for (var tries = 1; tries <= MostMoveTries; tries++)
        {
            if (await RunAsync(random, line, Excuse))
            {
                reader.ExpectAgain(to, askedAt);
                break;
            }

            await world.WaitAsync(tries);
        }

        channel.IsQuiet = false;

        void Excuse()
        {
            reader.Rewind();
            channel.Below(to).Where(_ => to > 0).ToList().ForEach(message => reader.Excuse(message, "its durable is moved"));
        }
    }
}
