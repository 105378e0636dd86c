using Bayou.Gateway.Logins.Operators;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>proxies { trusted: [ { key } ] }</c>: the proxies that vouch for their clients.</summary>
internal static class ProxySchema
{
    private static readonly OptionSchema<Proxy> ProxyKeys = new(
        Option.String<Proxy>("key", (_, value) => new Proxy(value)).Or("public_key")
            .Means("Public key `U…` with which the proxy signs the `nonce` of INFO, and puts that into CONNECT as `proxy_sig`."));

    private static readonly OptionSchema<ServerOptions> Keys = new(
        new ConfigOption<ServerOptions> { Name = "trusted", Type = OptionType.Any, Children = ProxyKeys, Apply = ReadTrusted }
            .Means("List of proxies, a block each.").Reloads("Gateway.TrustedProxies", "proxies"));

    public static readonly ConfigOption<ServerOptions> Proxies =
        Option.Block<ServerOptions>("proxies", Keys, (o, entry, reader) => reader.ReadBlock(Keys, entry, "proxies", o))
            .Means("Proxies that users with `proxy_required` may come through.");

    private static ServerOptions ReadTrusted(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        string[] keys = [.. reader.ReadList(ProxyKeys, entry, new Proxy(""), "a key").Select(static proxy => proxy.Key)];
        foreach (var key in keys.Where(static key => UserKey.TryParse(key) is null))
        {
            reader.AddError(entry, $"a trusted proxy needs the public key of a user, not \"{key}\"");
        }

        return options with { Gateway = options.Gateway with { TrustedProxies = keys } };
    }

    private sealed record Proxy(string Key);
}
