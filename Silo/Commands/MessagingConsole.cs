using System.CommandLine;
using Bayou.Client;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.KeyValueStore;

namespace Bayou.Silo.Commands;

/// <summary>Common part of the commands that send and receive messages: choice of the server, the connection, and the exit code of a failure.</summary>
internal sealed class MessagingConsole(TextWriter output, TextWriter errors, Func<CancellationToken, Task<string?>>? readTypedLine)
{
    /// <summary>JetStream's error code.</summary>
    private const int StreamNotFound = 10059;

    /// <summary>Time to wait after a command for a server error that may still be on its way; errors arrive apart from the answers to requests.</summary>
    private static readonly TimeSpan RefusalWait = TimeSpan.FromMilliseconds(100);

    private readonly Option<string?> _server = new("--server", "-s")
    {
        Description = $"Server, such as {NatsLogin.DefaultUrl}, tls://host or nats://user:password@host; separated by commas. "
            + "Default: NATS_URL in the environment, then the context, then this machine",
        HelpName = "url",
    };
    private readonly NatsLogin _login = new();
    private string? _result;

    /// <summary>How long to wait for the server.</summary>
    public Option<TimeSpan?> Timeout { get; } = new("--timeout")
    {
        Description = "Seconds to wait for the connection and for each answer, or a duration such as 500ms",
        HelpName = "time",
        CustomParser = OptionValues.Timeout,
    };

    public Option<bool> Yes { get; } = Confirmation.CreateOption();

    public TextWriter Output => output;

    public TextWriter Errors => errors;

    /// <summary>The cluster id of the channels.</summary>
    public Option<string> Cluster { get; } = new("--cluster")
    {
        Description = "Cluster id of the channels",
        HelpName = "id",
        DefaultValueFactory = static _ => new ChannelConnectionOptions().ClusterId,
    };

    /// <summary>Opens channels over a connection. The timeout is long, since the user at the terminal can see that a request takes a while.</summary>
    public Task<ChannelConnection> OpenChannelsAsync(ParseResult parse, NatsConnection nats, string? clientId, CancellationToken cancellation) =>
        ChannelConnection.OpenAsync(
            nats,
            new ChannelConnectionOptions
            {
                ClusterId = parse.GetValue(Cluster)!,
                ClientId = clientId,
                RequestTimeout = parse.GetValue(Timeout) ?? TimeSpan.FromSeconds(30),
            },
            cancellation);

    /// <summary>Asks first if the command was typed at a terminal, and without <see cref="Yes"/>.</summary>
    public async Task<bool> MayDeleteAsync(ParseResult parse, string what, CancellationToken cancellation) => readTypedLine is null || parse.GetValue(Yes)
        || await Confirmation.AskAsync($"This would delete {PayloadText.Escape(what)}.{errors.NewLine}", errors, readTypedLine, cancellation);

    /// <summary>Adds the common options to a command.</summary>
    public Command Extend(Command command)
    {
        foreach (var option in (Option[])[_server, .. _login.Options, Timeout])
        {
            command.Options.Add(option);
        }

        return command;
    }

    /// <summary>Connects and runs an action on the connection; a failure is reported in one line.</summary>
    public async Task<int> ExecuteAsync(ParseResult parse, Func<NatsConnection, CancellationToken, Task<int>> act, CancellationToken cancellation)
    {
        NatsOpts options;
        try
        {
            options = _login.Read(parse, parse.GetValue(_server), parse.GetValue(Timeout));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException)
        {
            return await FailAsync(exception.Message, AdminExitCode.Usage);
        }

        await using var nats = new NatsConnection(options);
        var refusal = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        nats.ServerError += (_, refused) =>
        {
            refusal.TrySetResult(refused.Message);
            return ValueTask.CompletedTask;
        };
        try
        {
            await nats.ConnectAsync();
        }
        catch (NatsException exception) when (exception.GetBaseException() is NatsServerException { IsAuthError: true } refused)
        {
            return await FailAsync($"{options.Url} refused the login: {refused.Error}", AdminExitCode.Refused);
        }
        catch (NatsException exception)
        {
            var reason = exception.InnerException is null ? "" : $": {NatsLogin.Explain(exception)}";
            return await FailAsync($"No connection to {options.Url}{reason}", AdminExitCode.Unavailable);
        }

        try
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var acting = act(nats, ending.Token);
            if (await Task.WhenAny(acting, refusal.Task) == acting)
            {
                var exitCode = await acting;
                if (await Task.WhenAny(refusal.Task, Task.Delay(RefusalWait, CancellationToken.None)) != refusal.Task)
                {
                    await output.WriteAsync(_result, CancellationToken.None);
                    return exitCode;
                }
            }

            await ending.CancelAsync();
            await ((Task)acting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await FailAsync($"The server refused: {await refusal.Task}", AdminExitCode.Refused);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return AdminExitCode.Done;
        }
        catch (Exception exception) when (exception is ChannelException or ArgumentException or NatsNoRespondersException or NatsJSApiException
            or NatsKVException)
        {
            return await FailAsync(exception.Message, AdminExitCode.Refused);
        }
        catch (Exception exception) when (exception is TimeoutException or NatsException)
        {
            return await FailAsync(exception.Message, AdminExitCode.Unavailable);
        }
    }

    /// <summary>Prints a line when the action is over, unless the server refuses what it has sent.</summary>
    public void ReportLater(string line) => _result = line + Environment.NewLine;

    /// <summary>Awaits an action on a bucket or object store, and reports by name a store that does not exist.</summary>
    /// <param name="store">The store in words.</param>
    /// <param name="acting">The action.</param>
    /// <param name="interruption">The user's signal, for an action that has failed if it is ended by one.</param>
    public async Task<int> ExecuteOnAsync(string store, Task<int> acting, CancellationToken interruption)
    {
        try
        {
            return await acting;
        }
        catch (OperationCanceledException) when (interruption.IsCancellationRequested)
        {
            return await FailAsync("Interrupted before the end.", AdminExitCode.Refused);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return await FailAsync(exception.Message, AdminExitCode.Refused);
        }
        catch (NatsException) when (store.Contains('/', StringComparison.Ordinal))
        {
            return await FailAsync($"There is no {store}. This command takes no ACCOUNT/NAME: log in as a user of the account.", AdminExitCode.Refused);
        }
        catch (NatsJSApiException exception) when (exception.Error.ErrCode == StreamNotFound)
        {
            return await FailAsync($"There is no {store}.", AdminExitCode.Refused);
        }
        catch (NatsNoRespondersException)
        {
            return await FailAsync(
                "JetStream is not enabled on this server: start it with -js, or with \"jetstream: enabled\" in its configuration.", AdminExitCode.Refused);
        }
    }

    public async Task<int> FailAsync(string reason, int exitCode)
    {
        await errors.WriteLineAsync(PayloadText.Escape(reason));
        return exitCode;
    }
}

/// <summary>Exit codes of the commands for running servers.</summary>
internal static class AdminExitCode
{
    public const int Done = 0;

    /// <summary>The cluster refused, or the action did not finish in time.</summary>
    public const int Refused = 1;

    /// <summary>The command line is invalid.</summary>
    public const int Usage = 2;

    /// <summary>The server does not answer, or cannot decide now.</summary>
    public const int Unavailable = 3;
}
