using System.Net;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Backups;
using Bayou.Grains.Interfaces;
using Bayou.Records.Retries;

namespace Bayou.Silo.Administration;

/// <summary>Reads for a backup from a running server. A step is repeated for a while if the cluster cannot answer, as when a server is lost.</summary>
internal sealed class RemoteBackupSource(AdminClient client, CancellationToken cancellation) : IBackupSource
{
    /// <summary>The cluster searches up to 20 seconds for one moment, and its last round may wait for leaders.</summary>
    public static readonly TimeSpan PinTimeout = TimeSpan.FromSeconds(45);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private bool _hasAnswered;

    public Task<ReadOnlyMemory<byte>> ListAsync(string pattern) => FetchAsync(Operations.ListForBackup, new BackupListQuery { Channel = pattern });

    public Task<ReadOnlyMemory<byte>> PinAsync(string pattern) =>
        FetchAsync(Operations.ListForBackup, new BackupListQuery { Channel = pattern, Pin = true }, PinTimeout);

    public Task<ReadOnlyMemory<byte>> CaptureAsync(string channel, ulong group, string? pin = null) =>
        FetchOfChannelAsync(Operations.CaptureForBackup, new BackupStateQuery { Channel = channel, Group = group, Pin = pin });

    public Task<ReadOnlyMemory<byte>> ReadAsync(string channel, ulong group, ulong first, ulong last, string? pin = null) =>
        FetchOfChannelAsync(Operations.ReadForBackup, new BackupMessagesQuery { Channel = channel, Group = group, First = first, Last = last, Pin = pin });

    public async Task ReleaseAsync(string backup)
    {
        try
        {
            // Runs once, also after the user has interrupted the command.
            if (backup.Length > 0 && await client.DownloadAsync(Operations.ReleaseBackup, new() { Id = backup }, CancellationToken.None) is ({ } file, _))
            {
                await file.DisposeAsync();
            }
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException)
        {
            // The pins end by themselves. This failure must hide neither a good backup nor the reason why there is none.
        }
    }

    /// <summary>A step for one channel. If the cluster answers and cannot serve it, the fault is that channel's.</summary>
    private async Task<ReadOnlyMemory<byte>> FetchOfChannelAsync<TQuery>(Operation<TQuery> step, TQuery query)
        where TQuery : class
    {
        try
        {
            return await FetchAsync(step, query);
        }
        catch (ErrorAnswerException refusal) when (refusal.Answer.Status == HttpStatusCode.ServiceUnavailable)
        {
            throw new ChannelNotReadException(AdminTables.Refusal(refusal.Answer).TrimEnd('\n', '.'));
        }
    }

    private async Task<ReadOnlyMemory<byte>> FetchAsync<TQuery>(Operation<TQuery> step, TQuery query, TimeSpan? usualTimeout = null)
        where TQuery : class
    {
        var (begun, pauses) = (client.Time.GetTimestamp(), CallTimes.Default.JobPauses());
        while (true)
        {
            var mayRepeat = _hasAnswered && client.Time.GetElapsedTime(begun) < Patience;
            try
            {
                var (file, refusal) = await client.DownloadAsync(step, query, usualTimeout, cancellation);
                if (file is not null)
                {
                    return await ReadAsync(file);
                }

                if (!mayRepeat || refusal!.Status != HttpStatusCode.ServiceUnavailable)
                {
                    throw new ErrorAnswerException(refusal!);
                }
            }
            catch (Exception exception) when (mayRepeat && exception is HttpRequestException or IOException)
            {
                // The server is restarting, or the connection moves to another one.
            }

            await Task.Delay(pauses.Next(), client.Time, cancellation);
        }
    }

    private async Task<ReadOnlyMemory<byte>> ReadAsync(Stream file)
    {
        await using (file)
        {
            using var bytes = new MemoryStream();
            await file.CopyToAsync(bytes, cancellation);
            _hasAnswered = true;
            return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
        }
    }
}
