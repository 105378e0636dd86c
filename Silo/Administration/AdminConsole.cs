using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary>Common part of the commands for a running server: choice of the server, output of its answer, and the exit code.</summary>
internal sealed class AdminConsole(TextWriter output, TextWriter errors)
{
    private const string DefaultServer = "http://127.0.0.1:8222";

    private readonly Option<Uri> _server = new("--server", "-s")
    {
        Description = "Monitoring address of a server: http://host:8222, http://user:password@host:8222 or http://token@host:8222",
        DefaultValueFactory = static _ => new Uri(DefaultServer),
        CustomParser = ParseServer,
        Recursive = true,
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the answer as JSON", Recursive = true };
    private readonly Option<TimeSpan?> _timeout = new("--timeout")
    {
        Description = "Seconds to wait for the answer, or a duration such as 500ms (default: 15)",
        HelpName = "time",
        CustomParser = OptionValues.Timeout,
        Recursive = true,
    };

    public Option<bool> DryRun { get; } = new("--dry-run") { Description = "Show what would be done, and change nothing" };

    public TextWriter Errors => errors;

    /// <summary>Adds the common options to a command and its subcommands.</summary>
    public Command Extend(Command command)
    {
        command.Options.Add(_server);
        command.Options.Add(_json);
        command.Options.Add(_timeout);
        return command;
    }

    /// <summary>Creates a client for the server that the command line names.</summary>
    public AdminClient Connect(ParseResult parse) => new(parse.GetValue(_server)!, parse.GetValue(_timeout));

    /// <summary>Makes a command read a page, by its path below <c>/bayou</c>.</summary>
    public Command Read(Command command, string page, Func<ParseResult, Dictionary<string, object?>> query, Func<JsonElement, string> format)
    {
        command.SetAction((parse, cancellation) => ExecuteAsync(parse, client => client.GetAsync(page, query(parse), cancellation), format));
        return command;
    }

    /// <summary>Makes a command post an action, by its path below <c>/bayou</c>.</summary>
    public Command Act(Command command, string action, Func<ParseResult, Dictionary<string, object?>> request)
    {
        command.Options.Add(DryRun);
        command.SetAction((parse, cancellation) => ExecuteAsync(
            parse,
            client => client.ActAsync(action, new Dictionary<string, object?>(request(parse)) { ["dry_run"] = parse.GetValue(DryRun) }, cancellation),
            AdminTables.Action));
        return command;
    }

    /// <summary>
    /// Like the other overload, for a page that lists channels. If a name without wildcards matches no channel, reports that and fails instead of showing an
    /// empty page.
    /// </summary>
    public async Task<int> ExecuteAsync(ParseResult parse, string? name, Func<AdminClient, Task<AdminAnswer>> ask, Func<JsonElement, string> format)
    {
        var isMissing = false;
        var exitCode = await ExecuteAsync(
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

        await errors.WriteLineAsync($"There is no channel {name}.");
        return AdminExitCode.Refused;
    }

    /// <summary>Sends a request and prints the answer, as JSON or through <paramref name="format"/>.</summary>
    public async Task<int> ExecuteAsync(ParseResult parse, Func<AdminClient, Task<AdminAnswer>> ask, Func<JsonElement, string> format)
    {
        try
        {
            using var client = Connect(parse);
            var answer = await ask(client);
            if (parse.GetValue(_json))
            {
                await output.WriteAsync(answer.Text);
            }
            else
            {
                await (answer.IsSuccess ? output : errors).WriteAsync(answer.IsSuccess ? format(answer.Content) : AdminTables.Refusal(answer));
            }

            return answer.ExitCode;
        }
        catch (HttpRequestException exception)
        {
            return await ReportUnavailableAsync(parse, exception);
        }
    }

    /// <summary>Requests a file and passes it to <paramref name="save"/>, which returns the text to print.</summary>
    public async Task<int> DownloadAsync(ParseResult parse, string path, Func<Stream, string> save, CancellationToken cancellation)
    {
        try
        {
            using var client = Connect(parse);
            var (file, refusal) = await client.DownloadAsync(path, cancellation);
            if (refusal is not null)
            {
                await errors.WriteAsync(AdminTables.Refusal(refusal));
                return refusal.ExitCode;
            }

            await using (file)
            {
                await output.WriteAsync(save(file!));
            }

            return AdminExitCode.Done;
        }
        catch (HttpRequestException exception)
        {
            return await ReportUnavailableAsync(parse, exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            await errors.WriteLineAsync($"Not saved: {exception.Message}");
            return AdminExitCode.Refused;
        }
    }

    /// <summary>Reports an unreachable server, with hints: a server has a monitoring port only if it was started with one.</summary>
    private async Task<int> ReportUnavailableAsync(ParseResult parse, HttpRequestException exception)
    {
        var cause = exception.InnerException is JsonException ? exception : exception.GetBaseException();
        await errors.WriteLineAsync($"{parse.GetValue(_server)}: {cause.Message}");
        if (exception.HttpRequestError == HttpRequestError.SecureConnectionError)
        {
            await errors.WriteLineAsync("If the certificate comes from an authority of your own, install that, or on Linux name its file in SSL_CERT_FILE.");
        }

        if (exception.HttpRequestError == HttpRequestError.ConnectionError)
        {
            await errors.WriteLineAsync("This command needs the monitoring port of a server: start one with -m 8222, or name its address with --server.");
        }

        return AdminExitCode.Unavailable;
    }

    private static Uri? ParseServer(ArgumentResult argument)
    {
        var text = argument.Tokens[0].Value;
        if (Uri.TryCreate(text, UriKind.Absolute, out var server) && server.Scheme is "http" or "https")
        {
            return server;
        }

        var address = text[(text.LastIndexOf('@') + 1)..];
        argument.AddError($"\"{address}\" is no HTTP address. This command needs the monitoring port of a server, such as {DefaultServer}.");
        return null;
    }
}
