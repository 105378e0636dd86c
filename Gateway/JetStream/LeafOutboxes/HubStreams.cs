using Bayou.Gateway.JetStream.ExternalOrigins;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Asks the hub whether it has a stream for a subject. Its interest does not tell, since an ordinary subscriber announces the same. The answers are kept, so
/// use one instance for one burst. One caller at a time.
/// </summary>
internal sealed class HubStreams(RemoteApi api)
{
    private readonly HubMessages _messages = new(api);
    private readonly Dictionary<string, bool?> _answers = new(StringComparer.Ordinal);

    /// <summary>Whether the hub has turned out to be one that may not be asked, so that waiting brings no answer.</summary>
    public bool IsForbidden { get; private set; }

    /// <summary>Whether a stream takes a subject of any of these patterns; null if the hub cannot say now, or may not be asked.</summary>
    public async Task<bool?> TakeAnyAsync(IReadOnlyList<string> patterns, CancellationToken end)
    {
        foreach (var pattern in patterns)
        {
            if (!_answers.TryGetValue(pattern, out var isTaken))
            {
                isTaken = _answers[pattern] = await AskAsync(pattern, end);
            }

            if (isTaken is not false)
            {
                return isTaken;
            }
        }

        return false;
    }

    /// <summary>The streams that may acknowledge the subjects of these patterns; null if the hub may not be asked.</summary>
    /// <exception cref="IOException">The hub cannot say now.</exception>
    public async Task<List<string>?> ListAsync(IEnumerable<string> patterns, CancellationToken end)
    {
        List<string> all = [];
        foreach (var pattern in patterns)
        {
            // If no stream has a subject, a mapping may lead it to any.
            var names = await _messages.ListStreamsAsync(pattern, end);
            if ((names is [] ? await _messages.ListStreamsAsync(">", end) : names) is not { } found)
            {
                return null;
            }

            all.AddRange(found);
        }

        return all;
    }

    /// <summary>Whether the hub says that it has streams of all these names.</summary>
    public async Task<bool> IncludeAsync(string[] streams, CancellationToken end)
    {
        try
        {
            return await _messages.ListStreamsAsync(">", end) is { } names && streams.All(names.Contains);
        }
        catch (IOException)
        {
            // It is asked again after the next try.
            return false;
        }
    }

    private async Task<bool?> AskAsync(string pattern, CancellationToken end)
    {
        try
        {
            var names = await _messages.ListStreamsAsync(pattern, end);
            IsForbidden = names is null;
            return names is null ? null : names.Count > 0;
        }
        catch (IOException)
        {
            // The message waits with its own reason, and the hub is asked again after the next try.
            return null;
        }
    }
}
