namespace Bayou.Hosting.Logging;

/// <summary>Where log lines go. One caller at a time.</summary>
internal interface ILogTarget : IAsyncDisposable
{
    Task WriteAsync(LogLine line, bool withTime);

    /// <summary>Flushes the lines written so far.</summary>
    Task FlushAsync();
}
