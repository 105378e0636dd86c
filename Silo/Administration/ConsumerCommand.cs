using System.CommandLine;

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
            console.Act(Define("delete", "rm", "Delete a consumer with its position"), "consumers/delete", Named),
        });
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
