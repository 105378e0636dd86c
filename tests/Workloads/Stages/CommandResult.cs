namespace Bayou.Workloads.Stages;

/// <summary>Outcome of a command.</summary>
/// <param name="ExitCode">The command's own, or <see cref="Killed"/> or <see cref="Crashed"/>.</param>
/// <param name="Output">Its standard output.</param>
/// <param name="Errors">Its standard error, with the exception of a crash.</param>
public sealed record CommandResult(int ExitCode, string Output, string Errors)
{
    public const int Killed = 137;

    /// <summary>Exit code after an exception that nothing has caught.</summary>
    public const int Crashed = 134;

    public bool IsDone => ExitCode == 0;

    public bool HasCrashed => ExitCode == Crashed || Errors.Contains("Unhandled exception", StringComparison.Ordinal);
}
