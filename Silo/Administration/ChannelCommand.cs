using System.CommandLine;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou channel</c>: looks at channels, their subscriptions and durables, and changes them.</summary>
internal sealed class ChannelCommand(AdminConsole console, MessagingConsole messaging)
{
    public const string Name = "channel";

    private readonly Argument<string> _channel = new("channel") { Description = "Name of the channel" };
    private readonly Argument<string?> _pattern = new("pattern")
    {
        Description = "Channel, or pattern such as orders.*.new or orders.> (default: all channels)",
        DefaultValueFactory = static _ => null,
    };
    private readonly Option<int> _offset = new("--offset") { Description = "Channels to skip" };
    private readonly Option<int> _limit = new("--limit") { Description = "Maximum number of channels", DefaultValueFactory = static _ => 1024 };
    private readonly Option<bool> _force = new("--force") { Description = "Delete it although clients are subscribed. They get no notice" };

    private readonly Argument<string> _durable = new("durable") { Description = "Name of the durable" };
    private readonly Option<string?> _client = new("--client") { Description = "Client id, if several durables have this name" };
    private readonly Option<string?> _group = new("--queue-group") { Description = "Queue group, if several durables have this name" };

    public Command Create() => console.Extend(new Command(Name, "Show and change the channels of a running server or cluster")
    {
        List(),
        Subscriptions(),
        new ShowCommand(messaging).Create(),
        new MessageCommands(console, _channel).Search("search"),
        new MessageCommands(console, _channel).Resend(),
        CreateChannel(),
        Purge(),
        Delete(),
        DeleteMessage(),
        DeleteDurable(),
        MoveDurable(),
    });

    private Command List()
    {
        var command = new Command("list", "List channels with messages, sizes, subscriptions and lag") { _pattern, _offset, _limit };
        command.SetAction((parse, cancellation) =>
        {
            // Streams have a list of their own; scripts still find them here.
            var only = parse.GetValue(_pattern) is null && !parse.GetValue<bool>("--json") ? "&only=stan" : "";
            return console.PrintAsync(
                parse, "channel", parse.GetValue(_pattern), client => client.GetAsync($"channels?{PageOf(parse)}{only}", cancellation), ChannelTables.Channels);
        });
        return command;
    }

    private Command Subscriptions()
    {
        var state = new Option<string?>("--state") { Description = "Only subscriptions in this state" };
        state.AcceptOnlyFromAmong("active", "offline", "stalled");
        var client = new Option<string?>("--client") { Description = "Only subscriptions of this client" };
        var durable = new Option<bool>("--durable") { Description = "Only durables" };
        var command = new Command("subscriptions", "List subscriptions, queue groups and durables with lag and pending messages")
        {
            _pattern, state, client, durable, _offset, _limit,
        };
        command.SetAction((parse, cancellation) => console.PrintAsync(
            parse,
            "channel",
            parse.GetValue(_pattern),
            parsed => parsed.GetAsync(
                $"subscriptions?{PageOf(parse)}&only=subscribed&state={parse.GetValue(state)}"
                    + $"&client={Escape(parse.GetValue(client))}&durable={(parse.GetValue(durable) ? 1 : 0)}",
                cancellation),
            ChannelTables.Subscriptions));
        return command;
    }

    private Command CreateChannel() =>
        Action(new Command("create", "Create a channel. Clients also create channels by using them") { _channel }, "create", static _ => []);

    private Command Purge()
    {
        var before = new Option<ulong?>("--before") { Description = "Only messages below this sequence", CustomParser = OptionValues.Number };
        var keep = new Option<ulong?>("--keep") { Description = "Keep this number of the newest messages", CustomParser = OptionValues.Number };
        return Action(
            new Command("purge", "Remove messages of a channel (default: all)") { _channel, before, keep },
            "purge",
            parse => new() { ["before"] = parse.GetValue(before), ["keep"] = parse.GetValue(keep) });
    }

    private Command Delete() => Action(
        new Command("delete", "Delete a channel with its messages and durables") { _channel, _force },
        "delete",
        parse => new() { ["force"] = parse.GetValue(_force) });

    private Command DeleteMessage()
    {
        var sequence =
            new Argument<ulong>("sequence") { Description = "Sequence of the message", CustomParser = static argument => OptionValues.Number(argument) ?? 0 };
        return Action(
            new Command("delete-message", "Delete one message") { _channel, sequence },
            "delete_message",
            parse => new() { ["sequence"] = parse.GetValue(sequence) });
    }

    private Command DeleteDurable() => Action(
        new Command("delete-durable", "Delete a durable or a durable queue group") { _channel, _durable, _client, _group, _force },
        "delete_durable",
        parse => new(Durable(parse)) { ["force"] = parse.GetValue(_force) });

    private Command MoveDurable()
    {
        var to = new Option<string>("--to")
        {
            Description = "Next message: first, newest, a sequence, or a time such as 2026-01-31T14:00Z",
            Required = true,
            HelpName = "message",
        };
        return Action(
            new Command("move-durable", "Set the position of a durable or a durable queue group") { _channel, _durable, _client, _group, to },
            "move_durable",
            parse => new(Durable(parse)) { ["to"] = parse.GetValue(to) });
    }

    private Dictionary<string, object?> Durable(ParseResult parse) => new()
    {
        ["durable_name"] = parse.GetValue(_durable),
        ["client_id"] = parse.GetValue(_client),
        ["queue_group"] = parse.GetValue(_group),
    };

    private Command Action(Command command, string action, Func<ParseResult, Dictionary<string, object?>> request) =>
        console.Act(command, $"channels/{action}", parse => new(request(parse)) { ["channel"] = parse.GetValue(_channel) });

    private string PageOf(ParseResult parse) =>
        FormattableString.Invariant($"offset={parse.GetValue(_offset)}&limit={parse.GetValue(_limit)}&channel={Escape(parse.GetValue(_pattern))}");

    private static string Escape(string? text) => Uri.EscapeDataString(text ?? "");
}
