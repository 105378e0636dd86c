using System.CommandLine;
using Bayou.Gateway.Pages.Administration;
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
        command.Aliases.Add("ls");
        command.SetAction((parse, cancellation) =>
        {
            // Streams have a list of their own; scripts still find them here.
            var pattern = parse.GetValue(_pattern);
            var query = new ChannelsQuery
            {
                Channel = pattern,
                Only = pattern is null && !parse.GetValue<bool>("--json") ? ChannelChoice.Stan : null,
                Offset = parse.GetValue(_offset),
                Limit = parse.GetValue(_limit),
            };
            return console.PrintAsync(
                parse, "channel", pattern, client => client.AskAsync(Operations.ListChannels, query, cancellation), ChannelTables.Channels);
        });
        return command;
    }

    private Command Subscriptions()
    {
        var state = new Option<string?>("--state") { Description = "Only subscriptions in this state" };
        state.AcceptOnly(Enum.GetValues<SubscriptionHealth>());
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
            server => server.AskAsync(
                Operations.ListSubscriptions,
                new SubscriptionsQuery
                {
                    Channel = parse.GetValue(_pattern),
                    Only = ChannelChoice.Subscribed,
                    State = parse.GetChoice<SubscriptionHealth>(state),
                    Client = parse.GetValue(client),
                    Durable = parse.GetValue(durable),
                    Offset = parse.GetValue(_offset),
                    Limit = parse.GetValue(_limit),
                },
                cancellation),
            ChannelTables.Subscriptions));
        return command;
    }

    private Command CreateChannel() => console.Act(
        new Command("create", "Create a channel. Clients also create channels by using them") { _channel },
        Operations.CreateChannel,
        parse => new() { Channel = ChannelOf(parse) });

    private Command Purge()
    {
        var before = new Option<ulong?>("--before") { Description = "Only messages below this sequence", CustomParser = OptionValues.Number };
        var keep = new Option<ulong?>("--keep") { Description = "Keep this number of the newest messages", CustomParser = OptionValues.Number };
        return console.Delete(
            new Command("purge", "Remove messages of a channel (default: all)") { _channel, before, keep },
            Operations.PurgeChannel,
            parse => new() { Channel = ChannelOf(parse), Before = parse.GetValue(before), Keep = parse.GetValue(keep) });
    }

    private Command Delete() => console.Delete(
        new Command("delete", "Delete a channel with its messages and durables") { Aliases = { "rm" }, Arguments = { _channel }, Options = { _force } },
        Operations.DeleteChannel,
        parse => new() { Channel = ChannelOf(parse), Force = parse.GetValue(_force) });

    private Command DeleteMessage()
    {
        var sequence =
            new Argument<ulong>("sequence") { Description = "Sequence of the message", CustomParser = static argument => OptionValues.Number(argument) ?? 0 };
        return console.Delete(
            new Command("delete-message", "Delete one message") { _channel, sequence },
            Operations.DeleteMessage,
            parse => new() { Channel = ChannelOf(parse), Sequence = parse.GetValue(sequence) });
    }

    private Command DeleteDurable() => console.Delete(
        new Command("delete-durable", "Delete a durable or a durable queue group") { _channel, _durable, _client, _group, _force },
        Operations.DeleteDurable,
        parse => new()
        {
            Channel = ChannelOf(parse),
            DurableName = parse.GetRequiredValue(_durable),
            ClientId = parse.GetValue(_client),
            QueueGroup = parse.GetValue(_group),
            Force = parse.GetValue(_force),
        });

    private Command MoveDurable()
    {
        var to = new Option<string>("--to")
        {
            Description = "Next message: first, newest, a sequence, or a time such as 2026-01-31T14:00Z",
            Required = true,
            HelpName = "message",
        };
        return console.Act(
            new Command("move-durable", "Set the position of a durable or a durable queue group") { _channel, _durable, _client, _group, to },
            Operations.MoveDurable,
            parse => new()
            {
                Channel = ChannelOf(parse),
                DurableName = parse.GetRequiredValue(_durable),
                ClientId = parse.GetValue(_client),
                QueueGroup = parse.GetValue(_group),
                To = parse.GetRequiredValue(to),
            });
    }

    private string ChannelOf(ParseResult parse) => parse.GetRequiredValue(_channel);
}
