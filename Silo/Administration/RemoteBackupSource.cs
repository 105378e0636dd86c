using System.Net;
using Bayou.Gateway.Pages.Administration;
using Bayou.Grains.Interfaces;

namespace Bayou.Silo.Administration;

/// <summary>Reads for a backup from a running server. A step is repeated for a while if the cluster cannot answer, as when a server is lost.</summary>
internal sealed class RemoteBackupSource(AdminClient client, CancellationToken cancellation) : IBackupSource
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private bool _hasAnswered;

    public Task<ReadOnlyMemory<byte>> ListAsync(string pattern) => FetchAsync(Operations.ListForBackup, new BackupQuery { Channel = pattern });

    public Task<ReadOnlyMemory<byte>> CaptureAsync(string channel, ulong group) =>
        FetchAsync(Operations.CaptureForBackup, new BackupStateQuery { Channel = channel, Group = group });

    public Task<ReadOnlyMemory<byte>> ReadAsync(string channel, ulong group, ulong first, ulong last) =>
        FetchAsync(Operations.ReadForBackup, new BackupMessagesQuery { Channel = channel, Group = group, First = first, Last = last });

    private async Task<ReadOnlyMemory<byte>> FetchAsync<TQuery>(Operation<TQuery> step, TQuery query)
        where TQuery : class
    {
        var begun = client.Time.GetTimestamp();
        while (true)
        {
            var mayRepeat = _hasAnswered && client.Time.GetElapsedTime(begun) < Patience;
            try
            {
                var (file, refusal) = await client.DownloadAsync(step, query, cancellation);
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

            await Task.Delay(Pause, client.Time, cancellation);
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
