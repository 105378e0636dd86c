using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Records which stream owns which subjects, in a tree per account, so that checking whether a subject is taken costs no more with many streams than with few.
/// </summary>
internal sealed class StreamSubjects
{
    private readonly Dictionary<string, PatternTree<string>> _accounts = new(StringComparer.Ordinal);

    public void Add(IEnumerable<string> subjects, string owner)
    {
        var tree = TreeOf(owner);
        foreach (var subject in subjects)
        {
            tree.Add(subject, owner);
        }
    }

    public void Remove(IEnumerable<string> subjects, string owner)
    {
        var tree = TreeOf(owner);
        foreach (var subject in subjects)
        {
            tree.Remove(subject, owner);
        }
    }

    public void Clear() => _accounts.Clear();

    /// <summary>The other streams of the owner's account whose subjects overlap these, some of them more than once.</summary>
    public IEnumerable<string> FindOthers(IEnumerable<string> subjects, string owner) =>
        subjects.SelectMany(TreeOf(owner).FindOverlapping).Where(other => other != owner);

    private PatternTree<string> TreeOf(string owner)
    {
        var account = ChannelKey.Parse(owner).Account;
        return _accounts.TryGetValue(account, out var tree) ? tree : _accounts[account] = new PatternTree<string>();
    }
}
