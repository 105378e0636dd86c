using System.CommandLine;
using System.Text.Json.Nodes;
using Bayou.Gateway.Pages.Administration;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary><c>bayou consumer</c>: finds the consumers that are late, says why, and changes them.</summary>
internal sealed class ConsumerCommand(AdminConsole console)
{
    public const string Name = "consumer";

    private readonly Argument<string> _stream = new("stream") { Description = "Name of the stream; ACCOUNT/NAME in an account" };
    private readonly Argument<string> _consumer = new("consumer") { Description = "Name of the consumer" };
    private readonly ConfigOptions _config = new ConfigOptions()
        .Subjects("--filter", "filter_subjects", "Only messages of these subjects")
        .Text("--deliver", "deliver_policy", "The first message", "all", "new", "last", "last_per_subject")
        .Text("--ack", "ack_policy", "Which messages need an ack (default: explicit)", "explicit", "all", "none")
        .Duration("--wait", "ack_wait", "Time after which a message without an ack is delivered again")
        .Number("--max-deliver", "max_deliver", "Number of deliveries after which a message is given up; -1 for no limit")
        .Number("--max-pending", "max_ack_pending", "Number of messages without an ack at which delivery stops; -1 for no limit")
        .Text("--target", "deliver_subject", "Subject to push messages to (default: clients pull)")
        .Text("--description", "description", "A text for people");
    private readonly (Option<string?> Option, string Key)[] _metadata =
    [
        (new("--order-by") { Description = "Deliver in order for each key: subject, tokens:2, header:Name, json:path, or off" }, "bayou.order_by"),
        (new("--dead-letters") { Description = "Stream that gets the messages which are given up", HelpName = "stream" }, "bayou.dead_letters"),
    ];

    public Command Create()
    {
        var list = new ListOptions<ConsumerColumn>(
            ConsumerColumn.State,
            [ConsumerColumn.Stream, ConsumerColumn.Name, ConsumerColumn.Filters],
            [ConsumerColumn.State, ConsumerColumn.LastSent, ConsumerColumn.Lag, ConsumerColumn.Pending]);
        var until = new Argument<string>("until") { Description = "A duration such as 90m, or a time such as 2036-01-31T14:00Z" };
        var pause = Define("pause", alias: null, "Deliver nothing for a while");
        pause.Arguments.Add(until);
        return console.Extend(new Command(Name, "Show and change the consumers of a running server or cluster")
        {
            console.Read(list.Create("List consumers, those in trouble first"), Operations.ListConsumers, list.Read<ConsumersQuery>, StreamTables.Consumers),
            console.Read(
                Define("show", "info", "Show why a consumer is late, its clients and its oldest message"),
                Operations.ShowConsumer,
                parse => new() { Stream = StreamOf(parse), Consumer = ConsumerOf(parse) },
                StreamTables.Consumer),
            Configure(Define("add", "create", "Create a durable consumer"), Operations.CreateConsumer),
            Configure(Define("edit", "update", "Change the settings that are named"), Operations.UpdateConsumer),
            console.Act(pause, Operations.PauseConsumer, parse => Paused(parse, parse.GetValue(until))),
            console.Act(Define("resume", alias: null, "End a pause"), Operations.PauseConsumer, parse => Paused(parse, until: null)),
            DeadLetters(),
            Settle("resend", Operations.ResendDeadLetters, "Send dead letters again to this consumer, and to no other"),
            Settle("drop", Operations.DropDeadLetters, "Delete dead letters, and let their keys go on"),
            console.Delete(
                Define("delete", "rm", "Delete a consumer with its position"),
                Operations.DeleteConsumer,
                parse => new() { Stream = StreamOf(parse), Consumer = ConsumerOf(parse) }),
        });
    }

    private Command Configure(Command command, Operation<ConsumerConfigRequest> action)
    {
        Array.ForEach(_metadata, entry => command.Options.Add(entry.Option));
        _config.AddTo(command).Options.Add(console.DryRun);
        command.SetAction((parse, cancellation) => console.PrintAsync(parse, client => ConfigureAsync(client, parse, cancellation), AdminTables.Action));
        return command;

        async Task<AdminAnswer> ConfigureAsync(AdminClient client, ParseResult parse, CancellationToken cancellation)
        {
            var config = ReadConfig(parse);
            var entries = Array.FindAll(_metadata, entry => parse.GetValue(entry.Option) is not null);

            // An update replaces the metadata as a whole, so the entries that are not named are sent again.
            if (entries.Length > 0 && action == Operations.UpdateConsumer && !config.ContainsKey("metadata"))
            {
                var shown = await client.AskAsync(Operations.ShowConsumer, new() { Stream = StreamOf(parse), Consumer = ConsumerOf(parse) }, cancellation);
                if (!shown.IsSuccess)
                {
                    return shown;
                }

                config["metadata"] = JsonNode.Parse(shown.Text)?["info"]?["config"]?["metadata"]?.DeepClone();
            }

            foreach (var (option, key) in entries)
            {
                if (config["metadata"] is not JsonObject metadata)
                {
                    config["metadata"] = metadata = [];
                }

                // Letters stay in their account, so the setting has only the name of their stream.
                var (value, account) = (parse.GetValue(option)!, StreamOf(parse)[..(StreamOf(parse).LastIndexOf('/') + 1)]);
                metadata[key] = value.StartsWith(account, StringComparison.Ordinal) ? value[account.Length..] : value;
            }

            var request = new ConsumerConfigRequest
            {
                Stream = StreamOf(parse),
                Consumer = ConsumerOf(parse),
                Config = config,
                DryRun = parse.GetValue(console.DryRun),
            };
            return await client.AskAsync(action, request, cancellation);
        }
    }

    private Command DeadLetters()
    {
        var from = new Option<ulong?>("--from") { Description = "The first ones from this sequence on", CustomParser = OptionValues.Number };
        var limit = new Option<int>("--limit") { Description = "Number of dead letters, up to 100", DefaultValueFactory = static _ => 10 };
        var command = Define("dead-letters", alias: null, "List the messages that it has given up, oldest first");
        command.Options.Add(from);
        command.Options.Add(limit);
        return console.Read(
            command,
            Operations.ListDeadLetters,
            parse => new() { Stream = StreamOf(parse), Consumer = ConsumerOf(parse), From = parse.GetValue(from), Limit = parse.GetValue(limit) },
            StreamTables.DeadLetters);
    }

    private Command Settle(string name, Operation<DeadLettersRequest> action, string description)
    {
        var sequences = new Argument<ulong[]>("sequences") { Description = "Up to 100 sequences of dead letters", Arity = ArgumentArity.ZeroOrMore };
        var all = new Option<bool>("--all") { Description = "All dead letters of the consumer" };
        var command = Define(name, alias: null, description);
        command.Arguments.Add(sequences);
        command.Options.Add(all);
        command.Options.Add(console.DryRun);
        var deletes = action == Operations.DropDeadLetters;
        if (deletes)
        {
            command.Options.Add(console.Yes);
        }

        command.SetAction(async (parse, cancellation) =>
        {
            var request = new DeadLettersRequest
            {
                Stream = StreamOf(parse),
                Consumer = ConsumerOf(parse),
                Sequences = parse.GetValue(sequences),
                All = parse.GetValue(all),
                DryRun = parse.GetValue(console.DryRun),
            };
            var exitCode = deletes ? await console.ConfirmAsync(parse, action, request, asksOnlyIfWarned: false, cancellation) : AdminExitCode.Done;
            return exitCode == AdminExitCode.Done
                ? await console.PrintAsync(parse, client => SettleAsync(client, request, cancellation), AdminTables.Action)
                : exitCode;
        });
        return command;

        async Task<AdminAnswer> SettleAsync(AdminClient client, DeadLettersRequest request, CancellationToken cancellation)
        {
            // The server works on all letters for some seconds at a time. Those that fail again meanwhile are left out.
            var first = new DeadLettersQuery { Stream = request.Stream, Consumer = request.Consumer, Limit = 1 };
            if (request.All && await client.AskAsync(Operations.ListDeadLetters, first, cancellation) is { IsSuccess: true } list)
            {
                request = request with { Before = list.Content.GetProperty("last_seq").GetUInt64() + 1 };
            }

            while (true)
            {
                var answer = await client.AskAsync(action, request, cancellation);
                if (!answer.IsSuccess || request.DryRun || !answer.Text.Contains("More are left.", StringComparison.Ordinal))
                {
                    return answer;
                }

                await console.Errors.WriteAsync(AdminTables.Action(answer.Content), CancellationToken.None);
            }
        }
    }

    private Command Define(string name, string? alias, string description)
    {
        var command = new Command(name, description) { _stream, _consumer };
        if (alias is not null)
        {
            command.Aliases.Add(alias);
        }

        return command;
    }

    private string StreamOf(ParseResult parse) => parse.GetRequiredValue(_stream);

    private string ConsumerOf(ParseResult parse) => parse.GetRequiredValue(_consumer);

    private PauseConsumerRequest Paused(ParseResult parse, string? until) => new() { Stream = StreamOf(parse), Consumer = ConsumerOf(parse), Until = until };

    private JsonObject ReadConfig(ParseResult parse)
    {
        // JetStream has a field for one filter and another for several, and refuses both together.
        var config = _config.Read(parse);
        if (config.ContainsKey("filter_subjects"))
        {
            config["filter_subject"] = null;
        }

        return config;
    }
}
