using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// Asks the other clusters what an account stores there. For a cluster that does not answer, its last answer is used, or else its list of streams.
/// </summary>
internal sealed class RemoteUsage
{
    private const string Verb = "JS_USAGE";

    private readonly StreamDirectory _directory;
    private readonly HomeCalls _calls;
    private readonly TimeSpan _timeout;
    private readonly RecentlyUsed<(string Account, string Cluster), Answer> _answers;

    public RemoteUsage(StreamDirectory directory, HomeCalls calls, IGrainFactory grains, TimeProvider time)
    {
        (_directory, _calls, _timeout) = (directory, calls, CallTimes.Of(time).StepTimeout / 2);
        _answers = new(time) { MayGo = answer => !directory.View.FindElsewhere(answer.Account).Any(entry => entry.Home == answer.Cluster) };
        calls.Handle(Verb, async (_, account) =>
            DirectoryJson.Write(await grains.GetGrain<IMonitoringGrain>(0).GetAccountUsageAsync(Encoding.UTF8.GetString(account))));
    }

    /// <summary>Sums an account's usage in the other clusters. Makes no call if all its streams are in this one.</summary>
    public async Task<AccountUsage[]> SumAsync(string account) =>
    [
        .. (await Task.WhenAll(_directory.View.FindElsewhere(account).GroupBy(static entry => entry.Home, StringComparer.Ordinal)
            .Select(listed => AskAsync(account, listed.Key, listed)))).SelectMany(static usages => usages),
    ];

    private async Task<AccountUsage[]> AskAsync(string account, string cluster, IEnumerable<DirectoryEntry> listed)
    {
        if (await _calls.CallAsync(cluster, Verb, Encoding.UTF8.GetBytes(account), _timeout) is { } body)
        {
            _answers.Set((account, cluster), new Answer(account, cluster, DirectoryJson.Read<AccountUsage[]>(body)));
        }

        return _answers.TryGetValue((account, cluster), out var last) ? last.Usages :
        [
            .. listed.Select(static entry => new AccountUsage(entry.Replicas, Channels: 1, Consumers: 0, Bytes: 0)
            {
                IsInMemory = entry.IsInMemory,
                MaxBytes = entry.MaxBytes > 0 ? entry.MaxBytes : null,
                ReservedBytes = entry.MaxBytes,
            }),
        ];
    }

    private sealed record Answer(string Account, string Cluster, AccountUsage[] Usages);
}
