using System.Globalization;
using System.Net;
using Bayou.Grains.Interfaces;

namespace Bayou.Silo.Administration;

/// <summary>Reads for a backup from a running server. A step is repeated for a while if the cluster cannot answer, as when a server is lost.</summary>
internal sealed class RemoteBackupSource(AdminClient client, CancellationToken cancellation) : IBackupSource
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private bool _hasAnswered;

    public Task<ReadOnlyMemory<byte>> ListAsync(string pattern) => FetchAsync($"list?channel={Uri.EscapeDataString(pattern)}");

    public Task<ReadOnlyMemory<byte>> CaptureAsync(string channel, ulong group) => FetchAsync($"state?{QueryOf(channel, group)}");

    public Task<ReadOnlyMemory<byte>> ReadAsync(string channel, ulong group, ulong first, ulong last) =>
        FetchAsync(string.Create(CultureInfo.InvariantCulture, $"messages?{QueryOf(channel, group)}&first={first}&last={last}"));

    private static string QueryOf(string channel, ulong group) =>
        string.Create(CultureInfo.InvariantCulture, $"channel={Uri.EscapeDataString(channel)}&group={group}");

    private async Task<ReadOnlyMemory<byte>> FetchAsync(string step)
    {
        var begun = client.Time.GetTimestamp();
        while (true)
        {
            var mayRepeat = _hasAnswered && client.Time.GetElapsedTime(begun) < Patience;
            try
            {
                var (file, refusal) = await client.DownloadAsync($"backup/{step}", cancellation);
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
