using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Endpoints that read or write all that is stored: backups, restores, and the count of messages by their keys.</summary>
internal sealed class BackupEndpoints(IServiceProvider services)
{
    private IBackupAdministration Backups => services.GetRequiredService<IBackupAdministration>();

    private IBackupSource Source => services.GetRequiredService<IBackupSource>();

    private IRestoreAdministration Restores => services.GetRequiredService<IRestoreAdministration>();

    public Task<Download> WriteAsync(BackupFileQuery query)
    {
        var pattern = ChannelEndpoints.CheckPattern(query.Channel);
        return Task.FromResult(new Download((file, cancellation) => Backups.WriteAsync(pattern, query.Partial == true, file, cancellation)));
    }

    public async Task<Download> ListAsync(BackupListQuery query)
    {
        var pattern = ChannelEndpoints.CheckPattern(query.Channel);
        return Download.Of(query.Pin == true ? await Source.PinAsync(pattern) : await Source.ListAsync(pattern));
    }

    public async Task<Download> ReleaseAsync(BackupReleaseQuery query)
    {
        await Source.ReleaseAsync(query.Id);
        return Download.Of(ReadOnlyMemory<byte>.Empty);
    }

    public async Task<Download> CaptureAsync(BackupStateQuery query) => Download.Of(await Source.CaptureAsync(query.Channel, query.Group, query.Pin));

    public async Task<Download> ReadAsync(BackupMessagesQuery query) =>
        Download.Of(await Source.ReadAsync(query.Channel, query.Group, query.First, query.Last, query.Pin));

    public Task<AdminResult> NoteSavedAsync(BackupSavedRequest request) => request.DryRun ? throw NoDryRun() : Backups.NoteSavedAsync(request.TakenAt);

    public Task<AdminResult> RestoreAsync(RestorePortion request) =>
        request.DryRun ? throw NoDryRun() : Restores.AddAsync(request.Id, request.Offset, request.Base64);

    public async Task<KeyUsageReport> CountKeysAsync()
    {
        var usage = await services.GetRequiredService<IKeyAdministration>().CountAsync();
        return new KeyUsageReport { State = usage.State, Streams = usage.Streams };
    }

    private static AdminRefusedException NoDryRun() => AdminRefusedException.Invalid("This has no dry run.");
}

public sealed record BackupFileQuery
{
    /// <summary>A channel, a stream, or a pattern such as orders.&gt;; all of them if missing.</summary>
    public string? Channel { get; init; }

    /// <summary>Leave out the streams whose servers are down, instead of refusing. The last part of the file names them.</summary>
    public bool? Partial { get; init; }
}

public sealed record BackupListQuery
{
    /// <inheritdoc cref="BackupFileQuery.Channel"/>
    public string? Channel { get; init; }

    /// <summary>Keep all that is listed readable as it is at this moment.</summary>
    public bool? Pin { get; init; }
}

public sealed record BackupReleaseQuery
{
    /// <summary>The id that the list has.</summary>
    public required string Id { get; init; }
}

public sealed record BackupStateQuery
{
    /// <summary>As the list names it.</summary>
    public required string Channel { get; init; }

    /// <summary>As the list names it.</summary>
    public required ulong Group { get; init; }

    /// <summary>As the list names it. Without it, the channel is read as it is now.</summary>
    public string? Pin { get; init; }
}

public sealed record BackupMessagesQuery
{
    /// <inheritdoc cref="BackupStateQuery.Channel"/>
    public required string Channel { get; init; }

    /// <inheritdoc cref="BackupStateQuery.Group"/>
    public required ulong Group { get; init; }

    public ulong First { get; init; }

    public ulong Last { get; init; }

    /// <inheritdoc cref="BackupStateQuery.Pin"/>
    public string? Pin { get; init; }
}

/// <summary>The content of <c>/bayou/keys</c>.</summary>
internal sealed record KeyUsageReport : Report
{
    public required KeyState State { get; init; }

    public required IReadOnlyList<StreamKeyUsage> Streams { get; init; }
}

/// <summary>The body of <c>/bayou/backup/saved</c>.</summary>
public sealed record BackupSavedRequest : ActionBody
{
    public required DateTimeOffset TakenAt { get; init; }
}

/// <summary>The body of <c>/bayou/restore</c>: the next bytes of the backup of one stream.</summary>
public sealed record RestorePortion : ActionBody
{
    public required string Id { get; init; }

    public long Offset { get; init; }

    public required byte[] Base64 { get; init; }
}
