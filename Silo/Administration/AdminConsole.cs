using System.CommandLine;
using System.Net;
using System.Text.Json;
using Bayou.Gateway.Pages.Administration;
using Bayou.Hosting.Configuration;
using Bayou.Silo.BackupPlaces;
using Bayou.Silo.Commands;
using NATS.Client.Core;

namespace Bayou.Silo.Administration;

/// <summary>Common part of the commands for a running server: choice of the server, output of its answer, and the exit code.</summary>
internal sealed class AdminConsole(TextWriter output, TextWriter errors, CommandEnvironment outside)
{
    public const string DefaultServer = "http://127.0.0.1:8222";

    private readonly NatsLogin _login = new();
    private readonly Option<string?> _server = new("--server", "-s")
    {
        Description = "Server: its client port, such as nats://user:password@host:4222, or its monitoring port, such as http://user:password@host:8222. "
            + $"Default: NATS_URL in the environment, then the context, then {DefaultServer}, then {NatsLogin.DefaultUrl}",
        HelpName = "url",
        Recursive = true,
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the answer as JSON", Recursive = true };
    private readonly Option<TimeSpan?> _timeout = new("--timeout")
    {
        Description = "Seconds to wait for the answer, or a duration such as 500ms (default: 15, and more for long actions such as a backup)",
        HelpName = "time",
        CustomParser = OptionValues.Timeout,
        Recursive = true,
    };

    public Option<bool> Yes { get; } = Confirmation.CreateOption();

    public Option<bool> DryRun { get; } = new("--dry-run") { Description = "Show what would be done, and change nothing" };

    public TextWriter Output => output;

    public TextWriter Errors => errors;

    public IBackupFiles Files => outside.Files;

    public TimeProvider Time => outside.Time;

    public ConfigurationEnvironment Configuration => outside.Configuration();

    /// <summary>Adds the common options to a command and its subcommands.</summary>
    public Command Extend(Command command)
    {
        command.Options.Add(_server);
        foreach (var option in _login.Options)
        {
            option.Recursive = true;
            command.Options.Add(option);
        }

        command.Options.Add(_json);
        command.Options.Add(_timeout);
        return command;
    }

    /// <summary>Creates a client for the server that the command line names.</summary>
    /// <exception cref="AdminUsageException">The address or the login cannot be read.</exception>
    public AdminClient Connect(ParseResult parse, TimeSpan? usualTimeout = null)
    {
        var (named, timeout) = (parse.GetValue(_server) ?? _login.FindUrl(parse), parse.GetValue(_timeout) ?? usualTimeout);
        try
        {
            if (named is null && !_login.IsChosen(parse))
            {
                var local = new LocalConnection(
                    new MonitoringPortConnection(new Uri(DefaultServer), outside.CreateHttpHandler()),
                    () => new ClientPortConnection(_login.Read(parse, NatsLogin.DefaultUrl, timeout)));
                return new AdminClient(local, timeout, outside.Time);
            }

            IAdminConnection connection = named is not null && ServerUrls.IsMonitoringPort(named)
                ? new MonitoringPortConnection(new Uri(named), outside.CreateHttpHandler())
                : new ClientPortConnection(_login.Read(parse, named, timeout));
            return new AdminClient(connection, timeout, outside.Time);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new AdminUsageException(exception.Message, exception);
        }
    }

    /// <summary>Makes a command read a page.</summary>
    public Command Read<TQuery>(
        Command command, Operation<TQuery> page, Func<ParseResult, TQuery> query, Func<JsonElement, string> format, TimeSpan? timeout = null)
        where TQuery : class
    {
        command.SetAction((parse, cancellation) => PrintAsync(parse, client => client.AskAsync(page, query(parse), cancellation), format, timeout));
        return command;
    }

    /// <summary>Makes a command run an action, and gives it <c>--dry-run</c>.</summary>
    public Command Act<TBody>(Command command, Operation<TBody> action, Func<ParseResult, TBody> body, TimeSpan? timeout = null)
        where TBody : ActionBody
    {
        command.Options.Add(DryRun);
        command.SetAction((parse, cancellation) => ActAsync(parse, action, body(parse), cancellation, timeout));
        return command;
    }

    /// <summary>
    /// Like <see cref="Act"/>, for an action that deletes data. At a terminal it shows the dry run, and asks before it goes on. With
    /// <paramref name="asksOnlyIfWarned"/>, it goes on at once if the dry run has no warning.
    /// </summary>
    public Command Delete<TBody>(Command command, Operation<TBody> action, Func<ParseResult, TBody> body, bool asksOnlyIfWarned = false)
        where TBody : ActionBody
    {
        command.Options.Add(DryRun);
        command.Options.Add(Yes);
        command.SetAction(async (parse, cancellation) =>
        {
            var request = body(parse);
            var exitCode = await ConfirmAsync(parse, action, request, asksOnlyIfWarned, cancellation);
            return exitCode == AdminExitCode.Done ? await ActAsync(parse, action, request, cancellation) : exitCode;
        });
        return command;
    }

    /// <summary>At a terminal, shows the dry run of an action and asks. Returns <see cref="AdminExitCode.Done"/> if the action is to run.</summary>
    public async Task<int> ConfirmAsync<TBody>(ParseResult parse, Operation<TBody> action, TBody body, bool asksOnlyIfWarned, CancellationToken cancellation)
        where TBody : ActionBody
    {
        if (outside.ReadTypedLine is not { } readLine || parse.GetValue(Yes) || parse.GetValue(DryRun))
        {
            return AdminExitCode.Done;
        }

        return await RunAsync(parse, "Failed", async client =>
        {
            var dryRun = await client.AskAsync(action, body with { DryRun = true }, cancellation);
            return !dryRun.IsSuccess ? throw new ErrorAnswerException(dryRun)
                : asksOnlyIfWarned && dryRun.Content.GetProperty("warnings").GetArrayLength() == 0 ? AdminExitCode.Done
                : await AskUserAsync(dryRun, readLine, cancellation);
        });
    }

    /// <summary>Runs an action, or its dry run if the command line asks for that, and prints the answer.</summary>
    public Task<int> ActAsync<TBody>(ParseResult parse, Operation<TBody> action, TBody body, CancellationToken cancellation, TimeSpan? timeout = null)
        where TBody : ActionBody =>
        PrintAsync(parse, client => client.AskAsync(action, body with { DryRun = parse.GetValue(DryRun) }, cancellation), AdminTables.Action, timeout);

    /// <summary>
    /// Like the other overload, for a page that lists channels. If a name without wildcards matches nothing, reports that there is no
    /// <paramref name="noun"/> of that name, and fails instead of showing an empty page.
    /// </summary>
    public async Task<int> PrintAsync(
        ParseResult parse, string noun, string? name, Func<AdminClient, Task<AdminAnswer>> ask, Func<JsonElement, string> format)
    {
        var isMissing = false;
        var exitCode = await PrintAsync(
            parse,
            async client =>
            {
                var answer = await ask(client);
                isMissing = name is { Length: > 0 } && !name.AsSpan().ContainsAny('*', '>') && answer.IsSuccess
                    && answer.Content.GetProperty("total").GetInt32() == 0;
                return answer;
            },
            page => isMissing ? "" : format(page));
        if (!isMissing)
        {
            return exitCode;
        }

        await errors.WriteLineAsync($"There is no {noun} {name}.");
        return AdminExitCode.Refused;
    }

    /// <summary>Sends a request and prints the answer, as JSON or through <paramref name="format"/>.</summary>
    public Task<int> PrintAsync(ParseResult parse, Func<AdminClient, Task<AdminAnswer>> ask, Func<JsonElement, string> format, TimeSpan? timeout = null)
    {
        return RunAsync(parse, "Failed", AskAsync, timeout);

        async Task<int> AskAsync(AdminClient client)
        {
            var answer = await ask(client);
            await output.WriteAsync(parse.GetValue(_json) ? answer.Text : answer.IsSuccess ? format(answer.Content) : throw new ErrorAnswerException(answer));
            return answer.ExitCode;
        }
    }

    /// <summary>Runs a command with a client, and reports how it fails. A failure with files is reported behind <paramref name="failure"/>.</summary>
    public async Task<int> RunAsync(ParseResult parse, string failure, Func<AdminClient, Task<int>> run, TimeSpan? timeout = null)
    {
        using var client = Connect(parse, timeout);
        try
        {
            return await run(client);
        }
        catch (ErrorAnswerException refusal)
        {
            await errors.WriteAsync(AdminTables.Refusal(refusal.Answer));
            return refusal.Answer.ExitCode;
        }
        catch (HttpRequestException exception)
        {
            return await ReportUnavailableAsync(client, exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            await errors.WriteLineAsync($"{failure}: {exception.Message}");
            return AdminExitCode.Refused;
        }
    }

    private async Task<int> AskUserAsync(AdminAnswer dryRun, Func<CancellationToken, Task<string?>> readLine, CancellationToken cancellation) =>
        await Confirmation.AskAsync(AdminTables.Effect(dryRun.Content), errors, readLine, cancellation) ? AdminExitCode.Done : AdminExitCode.Refused;

    /// <summary>Reports an unreachable server, with hints: a server has a monitoring port only if it was started with one.</summary>
    private async Task<int> ReportUnavailableAsync(AdminClient client, HttpRequestException exception)
    {
        // The innermost message usually says most, as "Connection refused" does. These three say less than the sentence that we have put around them.
        var cause = exception.InnerException is JsonException or NatsNoRespondersException or OperationCanceledException
            ? exception
            : exception.GetBaseException();
        await errors.WriteLineAsync($"{client.Address}: {cause.Message}");
        if (exception.HttpRequestError == HttpRequestError.SecureConnectionError)
        {
            await errors.WriteLineAsync("If the certificate comes from an authority of your own, install that, or on Linux name its file in SSL_CERT_FILE.");
        }

        if (exception.HttpRequestError == HttpRequestError.ConnectionError && client.Address.StartsWith("http", StringComparison.Ordinal))
        {
            await errors.WriteLineAsync($"A server has a monitoring port if it is started with -m 8222. For its client port add -s {NatsLogin.DefaultUrl}.");
        }

        return exception.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden ? AdminExitCode.Refused : AdminExitCode.Unavailable;
    }
}

/// <summary>The command line names a server or a login that cannot be used.</summary>
internal sealed class AdminUsageException(string message, Exception cause) : Exception(message, cause);
