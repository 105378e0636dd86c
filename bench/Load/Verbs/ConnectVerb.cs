using System.CommandLine;
using Bayou.Load.Nats;
using Bayou.Load.Stan;

namespace Bayou.Load.Verbs;

/// <summary>Opens many STAN clients with their subscriptions and keeps them: for the memory of a server.</summary>
public sealed class ConnectVerb
{
    // Idle clients receive heartbeats only.
    private const int ReadBuffer = 2048;

    private readonly HoldOptions _options = new(count: 1000);
    private readonly Option<int> _subscriptions = new("--subscriptions") { Description = "Subscriptions of each client", DefaultValueFactory = _ => 1 };
    private readonly Option<int> _channels =
        new("--channels") { Description = "Channels among which the subscriptions are shared out, named after --channel", DefaultValueFactory = _ => 1 };

    public static Command Create()
    {
        var verb = new ConnectVerb();
        var command = new Command("connect", "Open STAN clients with subscriptions and keep them; prints the server's memory");
        verb._options.AddTo(command);
        command.Options.Add(verb._options.Stan.Channel);
        command.Options.Add(verb._subscriptions);
        command.Options.Add(verb._channels);
        command.SetAction(verb.Execute);
        return command;
    }

    private int Execute(ParseResult parse)
    {
        var memory = new MemoryLog(_options.BindProcesses(parse));
        memory.Print("before");
        List<StanSession> sessions = [];
        try
        {
            var count = parse.GetValue(_options.Count);
            for (var i = 0; i < count; i++)
            {
                sessions.Add(Open(parse, i));
            }

            memory.Print($"{count:N0} clients");
            SessionKeeper.Keep(sessions, _options.BindHold(parse));
            memory.Print("after holding them");
            sessions.ForEach(session => session.Close());
            memory.Print("closed");
            return 0;
        }
        finally
        {
            sessions.ForEach(session => session.Connection.Dispose());
        }
    }

    private StanSession Open(ParseResult parse, int index)
    {
        var connection = NatsConnection.Open(_options.BindServer(parse), $"load-client-{index}", _options.BindTimeout(parse), ReadBuffer);
        var session = StanSession.Open(connection, parse.GetRequiredValue(_options.Stan.ClusterId), $"client-{index}");
        var inbox = UniqueName.Inbox();
        connection.Subscribe(inbox);
        var channel = parse.GetRequiredValue(_options.Stan.Channel);
        var (subscriptions, channels) = (parse.GetValue(_subscriptions), parse.GetValue(_channels));
        for (var i = 0; i < subscriptions; i++)
        {
            session.Subscribe(channels == 1
                ? channel
                : $"{channel}.{((index * subscriptions) + i) % channels}", inbox, maxInFlight: 1024, StartPosition.NewOnly);
        }

        return session;
    }
}
