using System.Text;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Administration;

/// <summary>Finds the first or last messages of a range that an operator asks for, and reads few others. A log can only be read forwards.</summary>
/// <param name="selection">The limit, and the text to look for.</param>
/// <param name="read">Reads some of the messages from a sequence up to an end, which is left out, and says where to go on.</param>
internal sealed class MessageSearch(MessageSelection selection, Func<ulong, ulong, Task<(IReadOnlyList<ShownMessage> Messages, ulong Next)>> read)
{
    /// <summary>One request reads about this much, which takes some tenths of a second; the next one goes on from there.</summary>
    private const long MaxCost = 64 << 20;

    /// <summary>A window that costs more is given up for a smaller one.</summary>
    private const long MaxWindowCost = MaxCost / 8;

    /// <summary>The cost of a message beside its bytes.</summary>
    private const int MessageCost = 256;

    private long _cost;

    /// <summary>The first matches, and the sequence to go on from if the search is not complete.</summary>
    public async Task<(List<ShownMessage> Found, ulong? Next)> FindFirstAsync(ulong first, ulong end)
    {
        var found = new List<ShownMessage>();
        while (first < end && found.Count < selection.Limit && _cost < MaxCost)
        {
            first = await TakeAsync(first, end, found);
        }

        return ([.. found.Take(selection.Limit)], first < end && found.Count < selection.Limit ? first : null);
    }

    /// <summary>The last matches, oldest first, and the sequence to go on below. Reads windows that grow while they are cheap.</summary>
    public async Task<(List<ShownMessage> Found, ulong? Next)> FindLastAsync(ulong first, ulong end)
    {
        var found = new List<ShownMessage>();

        // Finish at least one window whatever it costs, or the caller would repeat the same request for ever.
        for (var (span, given) = ((ulong)selection.Limit, end); first < end && found.Count < selection.Limit && (_cost < MaxCost || end == given);)
        {
            var (begin, before, window) = (end - Math.Min(span, end - first), _cost, new List<ShownMessage>());
            var next = begin;
            while (next < end && (end - begin == 1 || _cost - before < MaxWindowCost))
            {
                next = await TakeAsync(next, end, window);
            }

            if (next < end)
            {
                span = (end - begin) / 2;
                continue;
            }

            found.InsertRange(0, window);
            span = _cost - before < MaxWindowCost / 4 ? Math.Min(span, ulong.MaxValue / 2) * 2 : span;
            end = begin;
        }

        return ([.. found.TakeLast(selection.Limit)], first < end && found.Count < selection.Limit ? end : null);
    }

    private async Task<ulong> TakeAsync(ulong first, ulong end, List<ShownMessage> found)
    {
        var (messages, next) = await read(first, end);
        foreach (var message in messages)
        {
            _cost += MessageCost + message.Size + message.Headers.Length;
            if (selection.Text is not { } text || Contains(message.Payload.GetValueOrDefault(), text) || Contains(message.Headers, text))
            {
                found.Add(message.Payload is { } payload && payload.Length > selection.MaxPayloadBytes
                    ? message with { Payload = MessageAdministration.Cut(payload.Span, selection.MaxPayloadBytes).ToArray() }
                    : message);
            }
        }

        return next;
    }

    private static bool Contains(ReadOnlyMemory<byte> bytes, string text) =>
        Encoding.UTF8.GetString(bytes.Span).Contains(text, StringComparison.OrdinalIgnoreCase);
}
