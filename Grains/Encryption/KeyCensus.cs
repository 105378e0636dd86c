using Bayou.Grains.Backups;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Encryption;

/// <summary>Counts messages by their keys. It reads them as a backup does.</summary>
public sealed class KeyCensus(IBackupSource source, PayloadCipher? cipher = null) : IKeyAdministration
{
    public async Task<KeyUsage> CountAsync()
    {
        var streams = new List<StreamKeyUsage>();
        foreach (var channel in Generation.Parser.ParseFrom((await source.ListAsync(ChannelPattern.All)).Span).Channels)
        {
            if (await source.CaptureAsync(channel.Name, channel.Group) is { IsEmpty: false } captured
                && ChannelStateMachine.Restore(captured.Span) is { MessageCount: > 0 } state)
            {
                streams.Add(await CountAsync(channel, state));
            }
        }

        return new KeyUsage(cipher is null ? KeyState.None : cipher.IsWaiting ? KeyState.Waiting : KeyState.InForce, streams);
    }

    private async Task<StreamKeyUsage> CountAsync(SavedChannel channel, ChannelStateMachine state)
    {
        var (current, former, plain, next) = (0L, 0L, 0L, state.FirstSequence);
        while (next <= state.LastSequence && await source.ReadAsync(channel.Name, channel.Group, next, state.LastSequence) is { IsEmpty: false } bytes)
        {
            foreach (var batch in StoredBatches.In(bytes))
            {
                foreach (var record in batch)
                {
                    if (!record.IsSkipped && state.Holds(record.Sequence))
                    {
                        ref var count = ref !record.IsEncrypted ? ref plain : ref cipher?.IsUnderKey(record.Payload) == true ? ref current : ref former;
                        count++;
                    }
                }

                next = batch.LastSequence + 1;
            }
        }

        return new StreamKeyUsage(new ChannelName(channel.Name).Shown, current, former, plain);
    }
}
