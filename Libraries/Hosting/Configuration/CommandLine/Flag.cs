using Bayou.Hosting.Configuration.Schema;

namespace Bayou.Hosting.Configuration.CommandLine;

/// <summary>One flag of the command line.</summary>
/// <param name="Names">Its spellings, without dashes; case matters (<c>-sd</c> is not <c>-SD</c>). The last is the long one.</param>
/// <param name="Argument">What its argument is called in the help; null for a switch.</param>
/// <param name="Help">One line for the help.</param>
/// <param name="Settings">The settings it sets, as paths such as <c>streaming:cluster_id</c>.</param>
internal sealed record Flag(string[] Names, string? Argument, string Help, params string[] Settings)
{
    /// <summary>The heading under which the help lists the flag.</summary>
    public FlagGroup Group { get; init; }

    /// <summary>Splits an argument that sets several settings; null if every setting gets the whole argument.</summary>
    public Func<string, IEnumerable<(string Setting, string Value)>>? Expand { get; init; }

    /// <summary>Whether it stands alone (<c>-D</c>), with <c>=false</c> to turn it off.</summary>
    public bool IsSwitch => Argument is null;

    /// <summary>Whether its argument is a secret.</summary>
    public bool IsSecret => Settings.Any(static setting => SecretKeys.Contain(setting[(setting.LastIndexOf(':') + 1)..]));

    /// <summary>The name that stands for all its spellings.</summary>
    public string Name => Names[^1];
}
