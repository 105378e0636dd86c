using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Pages.Administration;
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
            NodeAction("drain", Operations.DrainNode, "Move all leaderships away from a node, until it is added again", AdminWait.IsDrained),
            NodeAction("add", Operations.AddNode, "Give a node its share of replicas and leaders; ends a drain or a removal", AdminWait.IsSettled),
            Remove(),
            Balance(),
            Keys(),
        };
        return console.Extend(command);
    }

    private Command Status() => console.Read(
        new Command("status", "Show the nodes of the cluster, and all that needs attention"),
        Operations.ShowCluster,
        static _ => new() { Disk = true },
        AdminTables.Cluster);

    private Command Groups()
    {
        var state = new Option<string?>("--state") { Description = "Only groups in this state" };
        state.AcceptOnly(Enum.GetValues<GroupTrouble>());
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
            client => client.AskAsync(
                Operations.ListGroups,
                new GroupsQuery
                {
                    State = parse.GetChoice<GroupTrouble>(state),
                    Channel = parse.GetValue(channel),
                    Offset = parse.GetValue(offset),
                    Limit = parse.GetValue(limit),
                },
                cancellation),
            AdminTables.Groups));
        return command;
    }

    private Command Transfer()
    {
        var group = new Argument<string>("group") { Description = "Number of the group, or name of its stream or channel" };
        var to = new Option<string?>("--to") { Description = "New leader (default: the node that leads the fewest groups)" };
        return console.Act(
            new Command("transfer", "Move the leadership of a group to another node") { group, to },
            Operations.TransferLeader,
            parse => new() { Group = JsonElement.Parse(JsonValue.Create(parse.GetRequiredValue(group)).ToJsonString()), To = parse.GetValue(to) });
    }

    private Command Remove()
    {
        var command = new Command("remove", "Move all replicas of a node to other nodes, then remove it from the cluster")
        {
            _node, console.DryRun, console.Yes, _noWait, _timeout,
        };
        command.SetAction((parse, cancellation) => RemoveAsync(parse, parse.GetRequiredValue(_node), cancellation));
        return command;
    }

    private Command Balance()
    {
        var command = new Command("balance", "Spread replicas over the zones and evenly over the nodes, which then share the leaders")
        {
            console.DryRun, _noWait, _timeout,
        };
        command.SetAction((parse, cancellation) => ActAsync(parse, Operations.Balance, node: null, AdminWait.IsSettled, cancellation));
        return command;
    }

    private Command Keys() => console.Read(
        new Command("keys", "Read all messages, and count those under the encryption key, under former keys, and in plain"),
        Operations.CountKeys,
        static _ => new(),
        KeyTable.Of,
        timeout: TimeSpan.FromDays(1));

    private Command NodeAction(string name, Operation<ActionRequest> action, string description, Func<JsonElement, string, bool> isDone)
    {
        var command = new Command(name, description) { _node, console.DryRun, _noWait, _timeout };
        command.SetAction((parse, cancellation) => ActAsync(parse, action, parse.GetValue(_node), isDone, cancellation));
        return command;
    }

    private async Task<int> ActAsync(
        ParseResult parse, Operation<ActionRequest> action, string? node, Func<JsonElement, string, bool> isDone, CancellationToken cancellation)
    {
        var exitCode = await console.ActAsync(parse, action, new ActionRequest { NodeId = node }, cancellation, AnswerTimeoutOf(parse));
        return exitCode != AdminExitCode.Done || parse.GetValue(console.DryRun) || parse.GetValue(_noWait)
            ? exitCode
            : await WaitAsync(parse, node ?? "", isRemoval: false, isDone, cancellation);
    }

    /// <summary>Notes the node's number first, since a new server may be waiting to take its name as soon as it is gone.</summary>
    private async Task<int> RemoveAsync(ParseResult parse, string node, CancellationToken cancellation)
    {
        var request = new ActionRequest { NodeId = node };
        if (await console.ConfirmAsync(parse, Operations.RemoveNode, request, asksOnlyIfWarned: true, cancellation) is not AdminExitCode.Done and var refusal)
        {
            return refusal;
        }

        if (parse.GetValue(console.DryRun) || parse.GetValue(_noWait))
        {
            return await console.ActAsync(parse, Operations.RemoveNode, request, cancellation, AnswerTimeoutOf(parse));
        }

        ulong? number = null;
        var exitCode = await console.PrintAsync(
            parse,
            async client =>
            {
                var before = await client.AskAsync(Operations.ShowCluster, new ClusterQuery(), cancellation);
                number = before.IsSuccess ? AdminWait.NumberOf(before.Content, node) : null;
                return await client.AskAsync(Operations.RemoveNode, request, cancellation);
            },
            AdminTables.Action,
            AnswerTimeoutOf(parse));
        return exitCode != AdminExitCode.Done
            ? exitCode
            : await WaitAsync(parse, node, isRemoval: true, (cluster, name) => AdminWait.IsRemoved(cluster, name, number), cancellation);
    }

    /// <summary>The option of these commands hides that of all others, so it is also the only way to wait longer for a busy server's answer.</summary>
    private TimeSpan? AnswerTimeoutOf(ParseResult parse) =>
        parse.GetResult(_timeout) is { Implicit: false } && parse.GetValue(_timeout) > AdminClient.UsualTimeout.TotalSeconds
            ? TimeSpan.FromSeconds(Math.Min(parse.GetValue(_timeout), TimeSpan.SecondsPerDay))
            : null;

    /// <summary>Polls until the action is done. A removed server stops, and so no longer answers.</summary>
    private async Task<int> WaitAsync(ParseResult parse, string node, bool isRemoval, Func<JsonElement, string, bool> isDone, CancellationToken cancellation)
    {
        using var client = console.Connect(parse);
        var start = client.Time.GetTimestamp();
        var isEnding = false;
        while (client.Time.GetElapsedTime(start).TotalSeconds < parse.GetValue(_timeout))
        {
            try
            {
                var answer = await client.AskAsync(Operations.ShowCluster, new ClusterQuery(), cancellation);
                isEnding = isRemoval && answer.IsSuccess && answer.Content.GetProperty("node_id").ValueEquals(node);

                // The page of a server that is in no cluster yet lists nothing.
                if (answer.IsSuccess && (isEnding || answer.Content.GetProperty("formed").GetBoolean()) && isDone(answer.Content, node))
                {
                    return AdminExitCode.Done;
                }
            }
            catch (HttpRequestException) when (isEnding)
            {
                await console.Errors.WriteLineAsync($"{node} does not answer any more. Check the result on another node.", CancellationToken.None);
                return AdminExitCode.Done;
            }
            catch (HttpRequestException)
            {
                // The server may be busy or restarting.
            }

            await Task.Delay(Pause, client.Time, cancellation);
        }

        await console.Errors.WriteLineAsync($"Not done after {parse.GetValue(_timeout)} seconds; the server continues.", CancellationToken.None);
        return AdminExitCode.Refused;
    }
}
