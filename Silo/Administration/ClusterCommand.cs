using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou cluster</c>: looks at a running cluster and changes it.</summary>
internal sealed class ClusterCommand(AdminConsole console)
{
    public const string Name = "cluster";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly Option<bool> _noWait = new("--no-wait") { Description = "Return at once instead of waiting until it is done" };
    private readonly Option<int> _timeout = new("--timeout") { Description = "Seconds to wait", DefaultValueFactory = static _ => 300 };
    private readonly Argument<string> _node = new("node") { Description = "node_id of the server" };

    public Command Create()
    {
        var command = new Command(Name, "Show and change a running cluster")
        {
            Status(),
            Groups(),
            Transfer(),
            NodeAction("drain", "Move all leaderships away from a node, until it is added again", AdminWait.IsDrained),
            NodeAction("add", "Give a node its share of replicas and leaders; ends a drain or a removal", AdminWait.IsSettled),
            NodeAction("remove", "Move all replicas of a node to other nodes, then remove it from the cluster", AdminWait.IsRemoved),
            Balance(),
            Keys(),
        };
        return console.Extend(command);
    }

    private Command Status()
    {
        var command = new Command("status", "Show the nodes of the cluster, and the number of groups that need attention");
        command.SetAction((parse, cancellation) => console.PrintAsync(parse, client => client.GetAsync("cluster?disk=1", cancellation), AdminTables.Cluster));
        return command;
    }

    private Command Groups()
    {
        var state = new Option<string?>("--state") { Description = "Only groups in this state" };
        state.AcceptOnlyFromAmong("damaged", "in_one_zone", "moving", "no_leader", "no_quorum", "stopped", "under_replicated");
        var channel = new Option<string?>("--channel", "--stream") { Description = "Only the group of this stream or channel" };
        var offset = new Option<int>("--offset") { Description = "Groups to skip" };
        var limit = new Option<int>("--limit") { Description = "Maximum number of groups", DefaultValueFactory = static _ => 1024 };
        var command = new Command("groups", "List groups with their replicas: one for each stream or channel, one for the metadata")
        {
            state, channel, offset, limit,
        };
        command.SetAction((parse, cancellation) => console.PrintAsync(
            parse,
            "stream",
            parse.GetValue(state) is null ? parse.GetValue(channel) : null,
            client => client.GetAsync(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"groups?offset={parse.GetValue(offset)}&limit={parse.GetValue(limit)}&state={parse.GetValue(state)}"
                        + $"&channel={Uri.EscapeDataString(parse.GetValue(channel) ?? "")}"),
                cancellation),
            AdminTables.Groups));
        return command;
    }

    private Command Transfer()
    {
        var group = new Argument<string>("group") { Description = "Number of the group, or name of its stream or channel" };
        var to = new Option<string?>("--to") { Description = "New leader (default: the node that leads the fewest groups)" };
        var command = new Command("transfer", "Move the leadership of a group to another node") { group, to, console.DryRun };
        command.SetAction((parse, cancellation) => console.PrintAsync(
            parse,
            client => client.ActAsync(
                "cluster/transfer",
                new Dictionary<string, object?>
                {
                    ["group"] = parse.GetValue(group),
                    ["to"] = parse.GetValue(to),
                    ["dry_run"] = parse.GetValue(console.DryRun),
                },
                cancellation),
            AdminTables.Action));
        return command;
    }

    private Command Balance()
    {
        var command = new Command("balance", "Spread replicas over the zones and evenly over the nodes, which then share the leaders")
        {
            console.DryRun, _noWait, _timeout,
        };
        command.SetAction((parse, cancellation) => ActAsync(parse, "balance", node: null, AdminWait.IsSettled, cancellation));
        return command;
    }

    private Command Keys()
    {
        var command = new Command("keys", "Read all messages, and count those under the encryption key, under former keys, and in plain");
        command.SetAction((parse, cancellation) =>
            console.PrintAsync(parse, client => client.GetAsync("keys", cancellation), KeyTable.Of, timeout: TimeSpan.FromDays(1)));
        return command;
    }

    private Command NodeAction(string action, string description, Func<JsonElement, string, bool> isDone)
    {
        var command = new Command(action, description) { _node, console.DryRun, _noWait, _timeout };
        command.SetAction((parse, cancellation) => ActAsync(parse, action, parse.GetValue(_node), isDone, cancellation));
        return command;
    }

    private async Task<int> ActAsync(ParseResult parse, string action, string? node, Func<JsonElement, string, bool> isDone, CancellationToken cancellation)
    {
        var request = new Dictionary<string, object?> { ["node_id"] = node, ["dry_run"] = parse.GetValue(console.DryRun) };
        var exitCode = await console.PrintAsync(parse, client => client.ActAsync($"cluster/{action}", request, cancellation), AdminTables.Action);
        return exitCode != AdminExitCode.Done || parse.GetValue(console.DryRun) || parse.GetValue(_noWait)
            ? exitCode
            : await WaitAsync(parse, node ?? "", isDone, cancellation);
    }

    /// <summary>Polls until the action is done. A removed server stops, and so no longer answers.</summary>
    private async Task<int> WaitAsync(ParseResult parse, string node, Func<JsonElement, string, bool> isDone, CancellationToken cancellation)
    {
        using var client = console.Connect(parse);
        var start = client.Time.GetTimestamp();
        var isOwn = false;
        while (client.Time.GetElapsedTime(start).TotalSeconds < parse.GetValue(_timeout))
        {
            try
            {
                var answer = await client.ClusterAsync(cancellation);
                isOwn = answer.IsSuccess && answer.Content.GetProperty("node_id").ValueEquals(node);
                if (answer.IsSuccess && isDone(answer.Content, node))
                {
                    return AdminExitCode.Done;
                }
            }
            catch (HttpRequestException) when (isOwn)
            {
                await console.Errors.WriteLineAsync($"{node} does not answer any more. Check the result on another node.");
                return AdminExitCode.Done;
            }
            catch (HttpRequestException)
            {
                // The server may be busy or restarting.
            }

            await Task.Delay(Pause, client.Time, cancellation);
        }

        await console.Errors.WriteLineAsync($"Not done after {parse.GetValue(_timeout)} seconds; the server continues.");
        return AdminExitCode.Refused;
    }
}
