using System.CommandLine;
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

    public Command Create()
    {
        var list = new ListOptions("state", ["stream", "name", "filters"], ["state", "last_sent", "lag", "pending"]);
        var until = new Argument<string>("until") { Description = "A duration such as 90m, or a time such as 2036-01-31T14:00Z" };
        var pause = Define("pause", alias: null, "Deliver nothing for a while");
        pause.Arguments.Add(until);
        return console.Extend(new Command(Name, "Show and change the consumers of a running server or cluster")
        {
            console.Read(list.Create("List consumers, those in trouble first"), "consumers", list.Read, StreamTables.Consumers),
            console.Read(Define("show", "info", "Show why a consumer is late, its clients and its oldest message"), "consumer", Named, StreamTables.Consumer),
            console.Act(_config.AddTo(Define("add", "create", "Create a durable consumer")), "consumers/create", Configured),
            console.Act(_config.AddTo(Define("edit", "update", "Change the settings that are named")), "consumers/update", Configured),
            console.Act(pause, "consumers/pause", parse => new(Named(parse)) { ["until"] = parse.GetValue(until) }),
            console.Act(Define("resume", alias: null, "End a pause"), "consumers/pause", Named),
            DeadLetters(),
            Settle("resend", "Send dead letters again to this consumer, and to no other"),
            Settle("drop", "Delete dead letters, and let their keys go on"),
            console.Act(Define("delete", "rm", "Delete a consumer with its position"), "consumers/delete", Named),
        });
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
            "dead_letters",
            parse => new(Named(parse)) { ["from"] = parse.GetValue(from), ["limit"] = parse.GetValue(limit) },
            StreamTables.DeadLetters);
    }

    private Command Settle(string name, string description)
    {
        var sequences = new Argument<ulong[]>("sequences") { Description = "Up to 100 sequences of dead letters", Arity = ArgumentArity.ZeroOrMore };
        var all = new Option<bool>("--all") { Description = "All dead letters of the consumer" };
        var command = Define(name, alias: null, description);
        command.Arguments.Add(sequences);
        command.Options.Add(all);
        command.Options.Add(console.DryRun);
        command.SetAction((parse, cancellation) => console.PrintAsync(parse, client => SettleAsync(client, parse, cancellation), AdminTables.Action));
        return command;

        async Task<AdminAnswer> SettleAsync(AdminClient client, ParseResult parse, CancellationToken cancellation)
        {
            var (isAll, isDryRun) = (parse.GetValue(all), parse.GetValue(console.DryRun));
            var request = new Dictionary<string, object?>(Named(parse)) { ["sequences"] = parse.GetValue(sequences), ["all"] = isAll, ["dry_run"] = isDryRun };

            // The server works on all letters for some seconds at a time. Those that fail again meanwhile are left out.
            var first = new Dictionary<string, object?>(Named(parse)) { ["limit"] = 1 };
            if (isAll && await client.GetAsync("dead_letters", first, cancellation) is { IsSuccess: true } list)
            {
                request["before"] = list.Content.GetProperty("last_seq").GetUInt64() + 1;
            }

            while (true)
            {
                var answer = await client.ActAsync($"dead_letters/{name}", request, cancellation);
                if (!answer.IsSuccess || isDryRun || !answer.Text.Contains("More are left.", StringComparison.Ordinal))
                {
                    return answer;
                }

                await console.Errors.WriteAsync(AdminTables.Action(answer.Content));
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

    private Dictionary<string, object?> Named(ParseResult parse) => new() { ["stream"] = parse.GetValue(_stream), ["consumer"] = parse.GetValue(_consumer) };

    private Dictionary<string, object?> Configured(ParseResult parse)
    {
        // JetStream has a field for one filter and another for several, and refuses both together.
        var config = _config.Read(parse);
        if (config.ContainsKey("filter_subjects"))
        {
            config["filter_subject"] = null;
        }

        return new(Named(parse)) { ["config"] = config };
    }
}
