using System.CommandLine;

namespace Bayou.Silo.Commands;

/// <summary>The question that a command asks at a terminal before it removes something.</summary>
internal static class Confirmation
{
    public static Option<bool> CreateOption() => new("--yes", "-y") { Description = "Do not ask first at a terminal" };

    /// <summary>Shows the <paramref name="effect"/>, which ends with a line break, and returns whether the user agrees.</summary>
    public static async Task<bool> AskAsync(string effect, TextWriter errors, Func<CancellationToken, Task<string?>> readLine, CancellationToken cancellation)
    {
        await errors.WriteAsync($"{effect}Do it? [y/N] ", CancellationToken.None);
        if ((await readLine(cancellation))?.Trim().ToUpperInvariant() is "Y" or "YES")
        {
            return true;
        }

        await errors.WriteLineAsync("Nothing is changed.", CancellationToken.None);
        return false;
    }
}
