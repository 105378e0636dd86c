using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Stores;

/// <summary>Notes of the store for the operator. The store is opened before the log, so early notes are held until the log exists.</summary>
internal sealed class OperatorNotes
{
    private readonly Lock _gate = new();
    private readonly List<string> _early = [];
    private Action<string>? _write;

    /// <summary>Writes a note, or holds it while there is no log. Any thread.</summary>
    public void Add(string note)
    {
        Action<string>? write;
        lock (_gate)
        {
            write = _write;
            if (write is null)
            {
                _early.Add(note);
            }
        }

        write?.Invoke(note);
    }

    /// <summary>Writes the held notes, and from now on each new note at once.</summary>
    public void WriteTo(ILogger logger) => WriteTo(note => ServerLog.StoreNote(logger, note));

    /// <inheritdoc cref="WriteTo(ILogger)"/>
    public void WriteTo(Action<string> write)
    {
        List<string> early;
        lock (_gate)
        {
            _write = write;
            early = [.. _early];
            _early.Clear();
        }

        early.ForEach(write);
    }

    /// <summary>Holds new notes for the next log, because the current one is closing.</summary>
    public void Hold()
    {
        lock (_gate)
        {
            _write = null;
        }
    }
}
