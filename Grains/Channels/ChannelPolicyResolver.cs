using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;

namespace Bayou.Grains.Channels;

/// <summary>Finds the policy of a channel: the whole policy of the narrowest matching name or pattern. Policies are the same in all accounts.</summary>
public static class ChannelPolicyResolver
{
    public static ChannelPolicy Resolve(StreamingOptions options, string channel)
    {
        var key = ChannelKey.Parse(channel);
        var policy = options.ChannelPolicies
            .Where(pair => Wildcards.Covers(pair.Key, key.Name))
            .OrderBy(static pair => pair.Key, PatternWidth.Order)
            .Select(static pair => pair.Value)
            .LastOrDefault(ChannelPolicy.Default);
        return policy.DeadLetters is { } letters && key.Account != ChannelKey.Global
            ? policy with { DeadLetters = new ChannelName(key.Beside(letters.Value).ToString()) }
            : policy;
    }
}

/// <summary>Orders names and patterns of channels, widest first: <c>&gt;</c> before <c>*</c> before a literal, token by token.</summary>
internal sealed class PatternWidth : IComparer<string>
{
    public static readonly PatternWidth Order = new();

    public int Compare(string? x, string? y)
    {
        var left = x!.Split('.');
        var right = y!.Split('.');
        for (var i = 0; i < Math.Min(left.Length, right.Length); i++)
        {
            var order = Rank(left[i]).CompareTo(Rank(right[i]));
            if (order != 0)
            {
                return order;
            }
        }

        return left.Length.CompareTo(right.Length);
    }

    private static int Rank(string token) => token switch
    {
        ">" => 0,
        "*" => 1,
        _ => 2,
    };
}
