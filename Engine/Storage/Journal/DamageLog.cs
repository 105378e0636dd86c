namespace Bayou.Storage.Journal;

/// <summary>Receives the damage that recovery finds. Depending on the policy, it throws or logs the damage for the operator.</summary>
internal sealed class DamageLog(DamagePolicy policy, Action<string> log)
{
    private readonly SortedSet<string> _files = new(StringComparer.Ordinal);

    public DamagePolicy Policy => policy;

    /// <summary>Files in which damage was found.</summary>
    public IReadOnlyCollection<string> Files => _files;

    public void Found(StorageCorruptException damage)
    {
        if (policy == DamagePolicy.Refuse)
        {
            throw damage;
        }

        _files.Add(damage.Path);
        log($"{damage.Message}.");
    }
}
