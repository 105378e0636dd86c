using System.Collections;
using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Hosting.Reloading;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>A refused reload names a key of the configuration file.</summary>
public sealed class RefusedReloadTests
{
    /// <summary>Options that no reload changes: the program sets them, or its command line.</summary>
    private static readonly string[] NoSettings = ["Gateway.MaxSockets", "ConfigFile", "StreamingConfigFile"];

    /// <summary>Keys that set the same option as another key, which the refusal names.</summary>
    private static readonly Dictionary<string, string> Synonyms = new(StringComparer.Ordinal)
    {
        ["store_dir"] = "jetstream.store_dir",
        ["streaming.tls.client_cert"] = "streaming.secure",
        ["streaming.tls.client_key"] = "streaming.secure",
        ["streaming.tls.client_ca"] = "streaming.secure",
        ["streaming.tls.server_name"] = "streaming.secure",
        ["streaming.tls.skip_verify"] = "streaming.secure",
    };

    [Fact]
    public void EachOption_IsRefusedByAKey() => Assert.Empty(
        from change in Changes(new ServerOptions(), "")
        where !NoSettings.Contains(change.Path)
        let name = NameRefused((ServerOptions)change.Old, (ServerOptions)change.New)
        where name is not null && name.Split('.').Aggregate((IOptionName?)Option.Block("", RootSchema.Root), FindExactly) is null
        select $"{change.Path}: {name}");

    [Fact]
    public void EachKey_IsRefusedByItsNameOrItsBlock()
    {
        List<(string Key, string Name)> refused =
        [
            .. from setting in Settings(RootSchema.Root, [])
               let old = Read(setting.Path[..^1], "")
               let name = setting.Values.Select(value => Read(setting.Path[..^1], $"{setting.Path[^1]}: {value}"))
                   .Select(changed => old is null || changed is null ? null : NameRefused(old, changed)).FirstOrDefault(static one => one is not null)
               where name is not null
               select (string.Join('.', setting.Path), name),
        ];
        Assert.True(refused.Count > 100, $"Only {refused.Count} keys were tried.");
        Assert.All(refused, static one => Assert.StartsWith(one.Name + ".", Synonyms.GetValueOrDefault(one.Key, one.Key) + ".", StringComparison.Ordinal));
    }

    private static IOptionName? FindExactly(IOptionName? block, string key) => block?.Children?.Names.FirstOrDefault(option => option.Name == key);

    /// <summary>The name in the refusal, or in the line that announces a restart; null if the change applies.</summary>
    private static string? NameRefused(ServerOptions old, ServerOptions @new) => ReloadPlan.Of(old, @new) is var plan && plan.Refusal is { } refusal
        ? refusal["config reload not supported for ".Length..].Split(':')[0]
        : plan.RestartReason;

    /// <summary>For each property, also of the records inside, two objects that differ in it alone.</summary>
    private static IEnumerable<(string Path, object Old, object New)> Changes(object options, string prefix)
    {
        foreach (var property in options.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(static property => property.CanWrite))
        {
            var (path, value) = (prefix + property.Name, property.GetValue(options));
            var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            var isRecord = type.GetMethod("<Clone>$") is not null;
            var other = isRecord ? value ?? Create(type) : OtherThan(value, type);
            var inner = isRecord ? Changes(other, path + ".") : [];
            foreach (var (name, old, @new) in isRecord && value is not null ? inner : inner.Prepend((path, value!, other)))
            {
                yield return (name, With(old), With(@new));
            }

            object With(object? given)
            {
                var copy = options.GetType().GetMethod("<Clone>$")!.Invoke(options, null)!;
                property.SetValue(copy, given);
                return copy;
            }
        }
    }

    private static object Create(Type type) =>
        type.GetConstructor([]) is { } constructor ? constructor.Invoke(null) : RuntimeHelpers.GetUninitializedObject(type);

    private static object OtherThan(object? value, Type type) => type switch
    {
        _ when type == typeof(bool) => value is not true,
        _ when type == typeof(string) => "other",
        _ when type == typeof(TimeSpan) => TimeSpan.FromDays(77),
        _ when type == typeof(Guid) => Guid.AllBitsSet,
        _ when type == typeof(IPAddress) => IPAddress.Broadcast,
        _ when type == typeof(IPEndPoint) => new IPEndPoint(IPAddress.Loopback, 77),
        _ when type == typeof(Uri) => new Uri("http://other"),
        _ when type == typeof(Version) => new Version(7, 7),
        { IsEnum: true } => Enum.ToObject(type, 77),
        { IsPrimitive: true } => Convert.ChangeType(77, type, provider: null),
        { GenericTypeArguments: [var item] } => Array.CreateInstance(item, 77),
        _ => OneEntry((IDictionary)Activator.CreateInstance(typeof(Dictionary<,>).MakeGenericType(type.GenericTypeArguments))!),
    };

    private static IDictionary OneEntry(IDictionary empty)
    {
        var type = empty.GetType().GenericTypeArguments[1];
        empty["other"] = type.IsValueType ? Activator.CreateInstance(type) : null;
        return empty;
    }

    private static IEnumerable<(string[] Path, string[] Values)> Settings(IOptionNames block, string[] path) => block.Names.SelectMany(option =>
        option.Children is { } children ? Settings(children, [.. path, option.Name]) : [([.. path, option.Name], ValuesOf(option.Type))]);

    private static string[] ValuesOf(OptionType type) => type switch
    {
        OptionType.Boolean => ["true", "false"],
        OptionType.Integer => ["5", "77777777"],
        OptionType.Duration or OptionType.Seconds => ["'77s'"],
        OptionType.Strings => ["[ other ]"],
        _ => ["other", "'127.0.0.7'", "'nats://other:7'"],
    };

    /// <summary>Null if the text is no valid setting.</summary>
    private static ServerOptions? Read(string[] path, string text)
    {
        var (environment, report) = (Loading.With(), new ConfigReport());
        var whole = path.Reverse().Aggregate(text, static (inner, block) => $"{block} {{ {inner} }}");
        var map = ConfigParser.ParseText(whole, "text", environment.ReadContext);
        var options = new SchemaReader(report, environment).Read(RootSchema.Root, map, new ServerOptions());
        return report.Errors.Count == 0 ? options : null;
    }
}
