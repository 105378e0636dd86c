using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Endpoints that read or write all that is stored: backups, restores, and the count of messages by their keys.</summary>
internal sealed class BackupEndpoints(IServiceProvider services)
{
    private IBackupAdministration Backups => services.GetRequiredService<IBackupAdministration>();

    private IBackupSource Source => services.GetRequiredService<IBackupSource>();

    private IRestoreAdministration Restores => services.GetRequiredService<IRestoreAdministration>();

    /// <summary>
    /// Maps <c>POST /bayou/backup</c> with <c>list</c>, <c>state</c>, <c>messages</c> and <c>saved</c> below it, <c>POST /bayou/restore</c> and
    /// <c>GET /bayou/keys</c>.
    /// </summary>
    public void Map(IEndpointRouteBuilder endpoints, AdministrationResponder responder)
    {
        responder.MapFile(endpoints, "/bayou/backup", (query, file, cancellation) =>
            Backups.WriteAsync(ChannelFilter.Parse(query).Pattern, file, cancellation));
        MapStep("list", query => Source.ListAsync(ChannelFilter.Parse(query).Pattern));
        MapStep("state", query => Source.CaptureAsync(query.Require("channel"), query.GetUlong("group")));
        MapStep("messages", query => Source.ReadAsync(query.Require("channel"), query.GetUlong("group"), query.GetUlong("first"), query.GetUlong("last")));
        responder.MapAction<BackupSavedRequest>(endpoints, "/bayou/backup/saved", request =>
            request.TakenAt is not { } time ? AdministrationResponder.Missing("taken_at") : request.DryRun ? NoDryRun() : Backups.NoteSavedAsync(time));
        responder.MapAction<RestorePortion>(endpoints, "/bayou/restore", request =>
            request is not { Id: { } id, Base64: { } bytes } ? AdministrationResponder.Missing(request.Id is null ? "id" : "base64")
            : request.DryRun ? NoDryRun()
            : Restores.AddAsync(id, request.Offset, bytes));
        responder.MapContents<KeyUsageReport>(endpoints, "/bayou/keys", CountKeysAsync);

        void MapStep(string name, Func<IQueryCollection, Task<ReadOnlyMemory<byte>>> read) =>
            responder.MapFile(endpoints, $"/bayou/backup/{name}", async (query, file, cancellation) => await file.WriteAsync(await read(query), cancellation));
    }

    private static Task<AdminResult> NoDryRun() => Task.FromResult(new AdminResult { Outcome = AdminOutcome.Incomplete, Message = "This has no dry run." });

    private async Task<IResult> CountKeysAsync(IQueryCollection query)
    {
        var usage = await services.GetRequiredService<IKeyAdministration>().CountAsync();
        return new KeyUsageReport { State = usage.State, Streams = usage.Streams };
    }
}

/// <summary>The content of <c>/bayou/keys</c>.</summary>
internal sealed record KeyUsageReport : Report
{
    public required KeyState State { get; init; }

    public required IReadOnlyList<StreamKeyUsage> Streams { get; init; }
}

/// <summary>The body of <c>/bayou/backup/saved</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record BackupSavedRequest : IActionRequest
{
    [Required]
    public DateTimeOffset? TakenAt { get; init; }

    public bool DryRun { get; init; }
}

/// <summary>The body of <c>/bayou/restore</c>: the next bytes of the backup of one stream.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record RestorePortion : IActionRequest
{
    [Required]
    public string? Id { get; init; }

    public long Offset { get; init; }

    [Required]
    public byte[]? Base64 { get; init; }

    public bool DryRun { get; init; }
}
