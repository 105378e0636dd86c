using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Unit.Gateway.Administration;

/// <summary>A store "files" with one object, whose content is a JSON text for the tests' port.</summary>
internal sealed class FakeObjectAdministration : IObjectAdministration
{
    public Task<StatsPage<BucketSummary>> ListAsync(int offset, int limit) =>
        Task.FromResult(new StatsPage<BucketSummary>(1, [new() { Name = "files", Replicas = 1 }]));

    public Task<EntryPage<StoredObject>?> ReadAsync(string store, string? after, int limit) => Task.FromResult(store != "files" ? null
        : new EntryPage<StoredObject>("*OBJ_files", "YQ", [new("a", 2, new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero), IsDeleted: false, Link: null)]));

    public Task<ObjectContent?> OpenAsync(string store, string name) => Task.FromResult(store != "files" || name != "a" ? null
        : new ObjectContent(2, static async (target, cancellation) => await target.WriteAsync("{}"u8.ToArray(), cancellation)));
}
