using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;
using NATS.NKeys;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>auth_callout { }</c>: a service that decides who may log in.</summary>
internal static class CalloutSchema
{
    /// <summary>The keys of the block.</summary>
    public static readonly OptionSchema<CalloutOptions> Keys = new(
        Option.Checked<CalloutOptions>("issuer", OptionType.String, static (c, value, entry, reader) =>
            c with { Issuer = CheckKey((string)value, PrefixByte.Account, "the public key of an account: it begins with A", entry, reader) })
            .Means("Public key `A…` that signs the users. Required.").Reloads("Gateway.Callout.Issuer", "auth_callout issuer"),
        Option.String<CalloutOptions>("account", static (c, value) => c with { Account = value }).Or("acc")
            .Means("Account in which the service is asked. Default: `$G`, that of clients without an account.")
            .Reloads("Gateway.Callout.Account", "auth_callout account"),
        Option.Checked<CalloutOptions>("auth_users", OptionType.Strings, static (c, value, _, _) => c with { AuthUsers = (string[])value }).Or("users")
            .Means("Users that log in without the service: those of the service itself. Required.")
            .Reloads("Gateway.Callout.AuthUsers", "auth_callout auth_users"),
        Option.Checked<CalloutOptions>("xkey", OptionType.String, static (c, value, entry, reader) =>
            c with { EncryptionKey = CheckKey((string)value, PrefixByte.Curve, "a public curve key: it begins with X", entry, reader) }).Or("key")
            .Means("Public key `X…` of the service, for which requests are encrypted. That takes about 2 ms of processor time for each login.")
            .Reloads("Gateway.Callout.EncryptionKey", "auth_callout xkey"),
        Option.Checked<CalloutOptions>("allowed_accounts", OptionType.Strings, static (c, value, _, _) => c with { AllowedAccounts = (string[])value })
            .Means("Accounts whose configured users need the service. Those of other accounts log in without it. Default: all.")
            .Reloads("Gateway.Callout.AllowedAccounts", "auth_callout allowed_accounts"));

    public static CalloutOptions Read(ConfigEntry entry, SchemaReader reader)
    {
        var callout = reader.ReadBlock(Keys, entry, "auth_callout", new CalloutOptions());
        if (callout.Issuer.Length == 0)
        {
            reader.AddError(entry, $"{entry.Key} needs an issuer: the public key that signs the users");
        }

        if (callout.AuthUsers.Count == 0)
        {
            reader.AddError(entry, $"{entry.Key} needs auth_users: those as which the service logs in");
        }

        return callout;
    }

    /// <summary>Validates a key. Returns it even if it is wrong, so that it is not reported as missing as well.</summary>
    private static string CheckKey(string key, PrefixByte kind, string allowed, ConfigEntry entry, SchemaReader reader)
    {
        if (UserKey.TryParse(key, kind) is null)
        {
            reader.AddError(entry, $"{entry.Key} must be {allowed}");
        }

        return key;
    }
}
