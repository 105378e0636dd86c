namespace Bayou.Hosting.Logging;

/// <summary>Lines of text, as nats-server writes them.</summary>
internal sealed class TextLog(TextWriter output, int processId) : ILogTarget
{
    public Task WriteAsync(LogLine line, bool withTime) => output.WriteLineAsync(line.Format(processId, withTime));

    public Task FlushAsync() => output.FlushAsync();

    public ValueTask DisposeAsync() => output.DisposeAsync();
}
