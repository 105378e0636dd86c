using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>OCSP options: for the server's own certificate (<c>ocsp</c>), and for the certificates of others (<c>tls { ocsp_peer }</c>).</summary>
internal static class OcspSchema
{
    private sealed record PeerCheck(bool IsOn, TimeSpan Timeout, bool IsUnknownGood = false, bool IsSilenceGood = false);

    /// <summary>Upper limit of <c>ca_timeout</c>, since a handshake never waits longer.</summary>
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromMinutes(1);

    private static readonly OptionSchema<ServerOptions> Keys = new(
        Option.Checked<ServerOptions>("mode", OptionType.String, static (o, value, entry, reader) => SetMode(o, (string)value, entry, reader))
            .Means("`auto`, `always`, `must` or `never`. `always` is for all certificates, the others for those that demand it. With `always` and `must` the "
                + "server ends when its certificate is revoked.", "auto").Reloads("Gateway.Ocsp", "ocsp"),
        Option.NotYet<ServerOptions>("url", OptionType.String, "the responder is asked that each certificate names"),
        Option.NotYet<ServerOptions>("urls", OptionType.Strings, "the responder is asked that each certificate names"));

    private static readonly OptionSchema<PeerCheck> PeerKeys = new(
        Option.Boolean<PeerCheck>("verify", static (p, value) => p with { IsOn = value })
            .Means("Turns the check on.", "false"),
        Option.Seconds<PeerCheck>("ca_timeout", static (p, value) =>
            value <= TimeSpan.Zero ? p : p with { Timeout = value < LongestTimeout ? value : LongestTimeout })
            .Means("Seconds to wait for the authority, 60 at most.", "2"),
        Option.Boolean<PeerCheck>("unknown_is_good", static (p, value) => p with { IsUnknownGood = value })
            .Means("Accept certificates that the authority does not know. Needs `allow_when_ca_unreachable` as well.", "false"),
        Option.Boolean<PeerCheck>("allow_when_ca_unreachable", static (p, value) => p with { IsSilenceGood = value })
            .Means("Accept certificates when the authority does not answer. Needs `unknown_is_good` as well.", "false"),
        Option.NotYet<PeerCheck>("warn_only", OptionType.Boolean, "revoked certificates are always refused"),
        Option.NotYet<PeerCheck>("allowed_clockskew"),
        Option.NotYet<PeerCheck>("cache_ttl_when_next_update_unset"));

    /// <summary>The top-level options <c>ocsp</c> and <c>ocsp_cache</c>.</summary>
    public static readonly ConfigOption<ServerOptions>[] Options =
    [
        new ConfigOption<ServerOptions>
        {
            Name = "ocsp", Type = OptionType.Any, Children = Keys, Apply = Read,
        }
            .Means("Send clients the statement of the authority that the certificate is not revoked (OCSP stapling): `true`, or a block. Without it no "
                + "authority is asked. On Linux alone.", "false").Reloads("Gateway.Ocsp"),
        Option.NotYet<ServerOptions>("ocsp_cache", OptionType.Any, "answers of authorities are kept until they expire"),
    ];

    /// <summary>The option <c>ocsp_peer</c> of a <c>tls</c> block.</summary>
    public static ConfigOption<ServerOptions> Peer(Func<ServerOptions, Func<TlsOptions, TlsOptions>, ServerOptions> change) => new ConfigOption<ServerOptions>
    {
        Name = "ocsp_peer", Type = OptionType.Any, Children = PeerKeys,
        Apply = (options, entry, reader) =>
        {
            var check = ReadPeer(entry, reader);
            return change(options, tls => tls with
            {
                ChecksRevocation = check.IsOn,
                RevocationTimeout = check.Timeout,
                AllowsUnknownRevocation = check.IsUnknownGood && check.IsSilenceGood,
            });
        },
    }
        .Means("Ask the authority of each certificate of the other side whether it is revoked: `true`, or a block. Needs `verify`.", "false")
        .Reloads("ChecksRevocation").Reloads("RevocationTimeout").Reloads("AllowsUnknownRevocation");

    private static ServerOptions Read(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        switch (OptionValue.Typed(entry.Value))
        {
            case ConfigBoolean { IsTrue: var isOn }:
                return SetMode(options, isOn ? OcspMode.Auto : OcspMode.Never);
            case ConfigMap:
                return reader.ReadBlock(Keys, entry, "ocsp", SetMode(options, OcspMode.Auto));
            default:
                reader.Refuse(entry, "true, false or a block with mode");
                return options;
        }
    }

    private static ServerOptions SetMode(ServerOptions options, OcspMode mode) => options with { Gateway = options.Gateway with { Ocsp = mode } };

    private static ServerOptions SetMode(ServerOptions options, string name, ConfigEntry entry, SchemaReader reader)
    {
        if (Array.Find(Enum.GetNames<OcspMode>(), known => known.Equals(name, StringComparison.OrdinalIgnoreCase)) is { } mode)
        {
            return SetMode(options, Enum.Parse<OcspMode>(mode));
        }

        reader.Refuse(entry, "auto, always, must or never");
        return options;
    }

    private static PeerCheck ReadPeer(ConfigEntry entry, SchemaReader reader)
    {
        var check = new PeerCheck(IsOn: false, new TlsOptions().RevocationTimeout);
        if (OptionValue.Typed(entry.Value) is ConfigBoolean { IsTrue: var isOn })
        {
            return check with { IsOn = isOn };
        }

        check = reader.ReadBlock(PeerKeys, entry, "ocsp_peer", check);
        if (check.IsUnknownGood != check.IsSilenceGood)
        {
            // .NET does not tell an unknown certificate from an unreachable authority.
            reader.AddError(entry, "ocsp_peer can have unknown_is_good and allow_when_ca_unreachable together, or neither of them");
        }

        return check;
    }
}
