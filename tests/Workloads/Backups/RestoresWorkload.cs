using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Backups;

/// <summary>Operators who back up, delete, restore and create again one stream after the other, while its clients publish.</summary>
public sealed class RestoresWorkload(World world) : Workload(world)
{
    private const int Rounds = 5;

    private readonly List<RestoredStream> _streams = [];
    private Site _site = null!;
    private Account _account = null!;
    private bool _beganPlain;

    public override double Share => 0.25;

    public override Task SetUpAsync()
    {
        (_site, _account) = (Random.Pick(World.Sites), Random.Pick(World.Accounts));
        _beganPlain = KeySettings.Of(_site.Servers[0]).Count == 0;
        Tell($"works at {_site} in {_account}");
        return Task.CompletedTask;
    }

    public override async Task RunAsync()
    {
        var (first, second, publisher) = (Client("operator"), Client("operator"), Client("publisher"));
        var roundWithNewKey = Random.Chance(_beganPlain ? 0.4 : 0.2) && _site.MayRestart ? Random.Next(1, 3) : 0;
        for (var round = 1; round <= Rounds && await PauseAsync(1); round++)
        {
            // A new key is the manual's reason to restore several streams.
            var (hasNewKey, before) = (round == roundWithNewKey, _streams.Count);
            while (_streams.Count < before + (hasNewKey ? 3 : 1))
            {
                _streams.Add(new RestoredStream(this, _site, publisher, $"KEPT{_streams.Count + 1}", new Random(Random.Next())) { BeganPlain = _beganPlain });
                await _streams[^1].BackUpAsync(first, hasNewKey);
            }

            if (hasNewKey && Step($"gives {_site} a new key"))
            {
                await this.ChangeKeyAsync(_site);
            }

            foreach (var stream in _streams.Skip(before))
            {
                await stream.RestoreAsync(second);
            }
        }

        JetStreamClient Client(string role) => ConnectJetStream(_site, _account.Owner, role);
    }

    public override async Task SettleAsync()
    {
        await Task.WhenAll(_streams.Select(static stream => stream.SettleAsync()));
        await AuditAsync(_site, backup: null);
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) => backup.Original == _site ? AuditAsync(backup.Copy, backup) : Task.CompletedTask;

    private async Task AuditAsync(Site site, RestoredBackup? backup)
    {
        var auditor = ConnectJetStream(site, _account.Owner, "auditor");
        foreach (var stream in _streams)
        {
            await stream.AuditAsync(auditor, backup);
        }

        await auditor.Nats.CloseAsync();
    }
}
