using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>bayou { consumers { "STREAM.consumer" { } } }</c>: the metadata that durable consumers get unless they bring their own.</summary>
internal static class ConsumerPolicySchema
{
    public static readonly OptionSchema<ConsumerPolicy> Consumer = new(
        Option.Checked<ConsumerPolicy>("order_by", OptionType.String, static (policy, value, entry, reader) =>
                policy with { OrderBy = ReadKey(value, entry, reader) })
            .Means("The key whose messages are [delivered one at a time](../programs/order-by-key.md): `subject`, `tokens:2,3`, `header:Name` or "
                + "`json:field`."),
        Option.Int32<ConsumerPolicy>("max_held", (policy, value) => policy with { MaxHeld = value }).Within(1, int.MaxValue)
            .Means("Messages that may wait behind others of their keys; 2,000,000 unless it is set."),
        Option.Checked<ConsumerPolicy>("dead_letters", OptionType.String, SetDeadLetters)
            .Means("Stream that receives each message that is [given up](../programs/dead-letters.md)."),
        Option.Checked<ConsumerPolicy>("on_dead_letter", OptionType.String, SetOnDeadLetter)
            .Means("Whether the key of a dead letter goes on (`continue`, unless it is set) or waits (`wait`). Needs `order_by` and `dead_letters`."));

    public static ServerOptions ReadConsumers(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        var policies = reader.ReadNamed(Consumer, entry, "bayou.consumers", options.Gateway.JetStream.ConsumerPolicies, new ConsumerPolicy());
        foreach (var (pattern, policy) in policies)
        {
            if (pattern.Split('.') is not [var stream, var consumer] || !(stream == "*" || IsName(stream)) || !(consumer == "*" || IsName(consumer)))
            {
                reader.AddError(entry, $"\"{pattern}\" must be a stream and a consumer, such as ORDERS.billing or ORDERS.*");
            }
            else if (policy is { KeyWaits: true } and ({ OrderBy: null } or { DeadLetters: null }))
            {
                reader.AddError(entry, $"on_dead_letter of \"{pattern}\" needs order_by and dead_letters");
            }
        }

        return options with { Gateway = options.Gateway with { JetStream = options.Gateway.JetStream with { ConsumerPolicies = policies } } };
    }

    /// <summary>Checks the value of <c>order_by</c>, which channels have too.</summary>
    public static string ReadKey(object value, ConfigEntry entry, SchemaReader reader)
    {
        if (MessageKey.Parse((string)value) is null)
        {
            reader.Refuse(entry, MessageKey.Forms);
        }

        return (string)value;
    }

    private static bool IsName(string name) => name.Length > 0 && !name.Any(static letter => letter is '.' or '*' or '>' or '/' or '\\' or <= ' ');

    private static ConsumerPolicy SetDeadLetters(ConsumerPolicy policy, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (!IsName((string)value))
        {
            reader.Refuse(entry, "the name of a stream");
        }

        return policy with { DeadLetters = (string)value };
    }

    private static ConsumerPolicy SetOnDeadLetter(ConsumerPolicy policy, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (value is not ("continue" or "wait"))
        {
            reader.Refuse(entry, "continue or wait");
        }

        return policy with { KeyWaits = value is "wait" };
    }
}
