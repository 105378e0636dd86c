using System.Collections.Immutable;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>The accounts of an operator that a start or a reload finds: in the directory, in the configuration, and in the server's memory.</summary>
internal sealed class LoadedAccounts
{
    private readonly Dictionary<string, SignedAccount> _accounts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SignedAccount> _parsed;
    private readonly TrustedOperators _operators;
    private readonly bool _isReload;

    /// <param name="options">The operator configuration.</param>
    /// <param name="operators">The operators that it names.</param>
    /// <param name="directory">The directory that it names; null for none.</param>
    /// <param name="before">The accounts before a reload; null at a start.</param>
    /// <exception cref="InvalidDataException">The directory cannot be read; the message is for an operator.</exception>
    public LoadedAccounts(OperatorOptions options, TrustedOperators operators, AccountDirectory? directory, OperatorAccounts? before)
    {
        (_operators, _isReload) = (operators, before is not null);
        _parsed = (before?.HasOperatorsOf(options) is true ? before.All : []).ToDictionary(static account => account.Text, StringComparer.Ordinal);
        if (directory is not null)
        {
            TakeFiles(directory);
        }

        // Within one second a push is later than a preload, and an edited preload is later than the former one.
        var former = (before?.Settings.Accounts ?? []).ToHashSet(StringComparer.Ordinal);
        foreach (var account in Sift(options.Accounts.ReadEach(text => Read(SignedAccount.Preload, text))))
        {
            Preloaded.Add(account.Name);
            if (Offer(account, winsTie: _accounts.TryGetValue(account.Name, out var stored) && former.Contains(stored.Text)) && directory is not null)
            {
                Unstored.Add(account);
            }
        }

        // Without a directory, only memory has the revocations that were pushed or fetched. An account is gone with its preload, unless a URL has it.
        foreach (var account in before is { Settings.Directory: null } ? _parsed.Values.ToArray() : [])
        {
            if (Preloaded.Contains(account.Name) ? !former.Contains(account.Text) : before!.Url is not null)
            {
                Offer(account, winsTie: true);
            }
        }
    }

    public IReadOnlyDictionary<string, SignedAccount> Accounts => _accounts;

    /// <summary>The last deletion of each account.</summary>
    public ImmutableDictionary<string, AccountDeletion> Deletions { get; private set; } =
        ImmutableDictionary.Create<string, AccountDeletion>(StringComparer.Ordinal);

    /// <summary>Names of the accounts that the configuration has a JWT of, whether that holds or not.</summary>
    public HashSet<string> Preloaded { get; } = new(StringComparer.Ordinal);

    /// <summary>The preloaded JWTs that hold, and that the directory lacks.</summary>
    public List<SignedAccount> Unstored { get; } = [];

    /// <summary>One line for each JWT that is left out for another reason than a newer one.</summary>
    public List<string> Problems { get; } = [];

    public static string Describe(string source, string? account, string problem) =>
        $"{(account is null ? "an account" : "account " + account)}{(source.Length > 0 ? " in " + source : "")} is left out: {problem}";

    private void TakeFiles(AccountDirectory directory)
    {
        foreach (var file in directory.FindDeletions())
        {
            AccountDeletion? deletion = null;
            if ((directory.Read(file, out var text) ?? AccountDeletion.Read(text, out deletion)) is { } problem)
            {
                Problems.Add($"the deletion in {file} is left out: {problem}");
            }
            else
            {
                Deletions = Deletions.SetItems(deletion!.FindNews(Deletions));
            }
        }

        var files = directory.FindAccounts().ReadEach(file => directory.Read(file, out var text) is { } problem ? new(file, null, problem) : Read(file, text));
        foreach (var account in Sift(files))
        {
            Offer(account, winsTie: false);
        }
    }

    /// <summary>On a reload, signatures are verified at once, because changes take effect immediately for connected clients. Any thread.</summary>
    private Reading Read(string source, string text)
    {
        if (_parsed.TryGetValue(text, out var same))
        {
            return new(source, same, null);
        }

        var problem = SignedAccount.Decode(text, source, _operators, out var account);
        return new(source, account, problem ?? (!_isReload || account!.Signature.IsValid ? null : JwtSignature.Problem));
    }

    /// <summary>The accounts that could be read. The others go to the <see cref="Problems"/>.</summary>
    private IEnumerable<SignedAccount> Sift(IEnumerable<Reading> readings)
    {
        foreach (var (source, account, problem) in readings)
        {
            if (problem is null)
            {
                yield return account!;
            }
            else
            {
                Problems.Add(Describe(source, account?.Name, problem));
            }
        }
    }

    /// <summary>Takes a JWT if it is the one that holds, and says whether it has. Signatures are checked only where an account has two JWTs.</summary>
    private bool Offer(SignedAccount account, bool winsTie)
    {
        var other = _accounts.GetValueOrDefault(account.Name);
        if (other?.Text == account.Text)
        {
            return false;
        }

        var refusal = ClaimOrder.Refuse(account, other, Deletions.GetValueOrDefault(account.Name), winsTie)
            ?? (other is null || account.Signature.IsValid ? null : JwtSignature.Problem);
        var (loser, problem) = refusal is null && other is { Signature.IsRefuted: true } ? (other, JwtSignature.Problem) : (account, refusal);
        if (problem is not (null or ClaimOrder.Older))
        {
            Problems.Add(Describe(loser.Source, loser.Name, problem));
        }

        if (refusal is null)
        {
            _accounts[account.Name] = account;
        }

        return refusal is null;
    }

    private readonly record struct Reading(string Source, SignedAccount? Account, string? Problem);
}
