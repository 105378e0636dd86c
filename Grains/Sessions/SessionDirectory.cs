using Bayou.Grains.Interfaces.Identity;
using Orleans.Storage;

namespace Bayou.Grains.Sessions;

/// <summary>Lists the open sessions.</summary>
public sealed class SessionDirectory(ISessionRows rows, IGrainStorageSerializer serializer)
{
    /// <inheritdoc cref="ISessionRows.AreInDatabase"/>
    public bool AreInDatabase => rows.AreInDatabase;

    /// <summary>The last result of <see cref="ListAdoptedInboxesAsync"/>; null before the first. Only an import adds any, and no server runs then.</summary>
    public IReadOnlyDictionary<string, AckInbox>? AdoptedInboxes { get; private set; }

    /// <summary>Writes and reads a dummy session, so that the first client does not wait for that code to load.</summary>
    public void WarmUp() => serializer.Deserialize<SessionState>(serializer.Serialize(new SessionState { Channels = ["rehearsal"] }));

    /// <summary>Every open session by client id, sorted ordinally.</summary>
    /// <param name="withEnded">Also lists the client ids that only have <see cref="SessionState.Leftovers"/>.</param>
    public async Task<SortedDictionary<string, SessionState>> ListAsync(bool withEnded = false)
    {
        var sessions = new SortedDictionary<string, SessionState>(StringComparer.Ordinal);
        foreach (var (client, row) in await rows.ReadAsync())
        {
            if (serializer.Deserialize<SessionState>(BinaryData.FromBytes(row)) is { } state && (state.IsOpen || withEnded))
            {
                sessions.Add(client, state);
            }
        }

        return sessions;
    }

    /// <summary>Maps the ack subjects that clients of imported sessions use to the ack inboxes that replace them here.</summary>
    public async Task<IReadOnlyDictionary<string, AckInbox>> ListAdoptedInboxesAsync()
    {
        var adopted = new Dictionary<string, AckInbox>(StringComparer.Ordinal);
        foreach (var (subject, text) in (await ListAsync()).Values.SelectMany(session => session.AckInboxes))
        {
            adopted[subject] = AckInbox.TryParse(text, out var inbox)
                ? inbox
                : throw new InvalidDataException($"A session's ack inbox is none: {text}.");
        }

        return AdoptedInboxes = adopted;
    }
}
