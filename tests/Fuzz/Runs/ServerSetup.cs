namespace Bayou.Fuzz.Runs;

/// <summary>Settings of the servers that change the way of a message. The lowest bits of a seed choose them, so that neighbouring seeds differ.</summary>
/// <param name="IsEncrypted">Whether the store is encrypted.</param>
/// <param name="HasAccount">Whether the clients have an account of their own, with a limit, instead of the global one.</param>
/// <param name="HasLongLines">Whether a subject may be longer than 65,535 bytes.</param>
/// <param name="HasPolicy">Whether a policy for all channels recognises repeated publishes and keeps dead letters.</param>
internal sealed record ServerSetup(bool IsEncrypted, bool HasAccount, bool HasLongLines, bool HasPolicy)
{
    public const string User = "app";
    public const string SystemUser = "sys";

    /// <summary>The setup that nats-server takes too.</summary>
    public static ServerSetup Plain { get; } = Of(0);

    public string Account => HasAccount ? "APP" : "$G";

    public int MaxLineBytes => HasLongLines ? 128 * 1024 : 4096;

    public static ServerSetup Of(int seed) => new((seed & 1) != 0, (seed & 2) != 0, (seed & 4) != 0, (seed & 8) != 0);

    /// <summary>The part of the configuration file that all servers share.</summary>
    public string Write() => $$"""
        max_control_line: {{MaxLineBytes}}
        jetstream {
          store_dir: store
          max_file: 1GB
          {{(IsEncrypted ? "key: \"a key for the fuzzer\"" : "")}}
        }
        system_account: SYS
        accounts {
          SYS { users: [{ user: {{SystemUser}}, password: {{SystemUser}} }] }
          {{(HasAccount ? $"APP {{ jetstream {{ max_file: 256MB }}, users: [{{ user: {User}, password: {User} }}] }}" : "")}}
        }
        {{(HasAccount ? "" : $"authorization {{ users: [{{ user: {User}, password: {User} }}] }}")}}
        {{(HasPolicy ? """bayou { channels { ">": { deduplication_window: "1m" }, "stan.b": { max_deliveries: 1, dead_letters: "stan.dead" } } }""" : "")}}
        """;
}
