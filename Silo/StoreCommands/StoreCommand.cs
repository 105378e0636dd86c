using System.CommandLine;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Takeover;
using Bayou.Import;
using Bayou.Silo.Commands;

namespace Bayou.Silo.StoreCommands;

/// <summary>Runs a command that works on the store of a server. Its command line has the command's own options, and those of that server.</summary>
internal static class StoreCommand
{
    private const int Failed = 1;
    private const int WrongUsage = 2;

    /// <summary>Returns the exit code.</summary>
    public static async Task<int> RunAsync(
        Command command, IReadOnlyList<string> arguments, ConfigurationEnvironment environment, TextWriter output, TextWriter error,
        Func<ParseResult, ServerOptions, Task> run)
    {
        command.TreatUnmatchedTokensAsErrors = false;
        RootCommand root = [command];
        var parsed = root.Parse([command.Name, .. arguments], new ParserConfiguration { EnablePosixBundling = false, ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0)
        {
            UsageErrors.Write(parsed, error);
            return WrongUsage;
        }

        if (parsed.Action is not null)
        {
            return await parsed.InvokeAsync(new InvocationConfiguration { Output = output, Error = error });
        }

        var loaded = ServerConfiguration.Load(parsed.UnmatchedTokens, environment);
        if (loaded.Options is null)
        {
            await output.WriteAsync(loaded.Output);
            await error.WriteAsync(loaded.ErrorOutput);
            return loaded.ExitCode;
        }

        try
        {
            await run(parsed, await ChooseStoreAsync(loaded, error));
            return 0;
        }
        catch (Exception exception) when (exception is SourceException or IOException or UnauthorizedAccessException or PlatformNotSupportedException)
        {
            await error.WriteLineAsync($"bayou {command.Name}: {exception.Message}");
            return Failed;
        }
    }

    /// <summary>The options with the directory that a start would use.</summary>
    /// <exception cref="IOException">A start would refuse to choose.</exception>
    public static async Task<ServerOptions> ChooseStoreAsync(LoadResult loaded, TextWriter error, bool isDryRun = false)
    {
        var settled = StoreChoice.Settle(loaded);
        if (!isDryRun)
        {
            TakeoverChoice.RequireLastingDirectory(settled.Options!, settled.NamesDirectory);
        }

        foreach (var warning in settled.Warnings.Skip(loaded.Warnings.Count))
        {
            await error.WriteLineAsync($"bayou: warning: {warning}");
        }

        return settled.Options!;
    }
}
