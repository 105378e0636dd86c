using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>permissions { }</c> of a user: where it may publish, what it may subscribe to, how it may answer.</summary>
internal static class PermissionSchema
{
    private static readonly OptionSchema<SubjectPermissions> Subjects = new(
        new ConfigOption<SubjectPermissions>
        {
            Name = "allow", Type = OptionType.Any,
            Apply = (p, entry, reader) => p with { Allow = ReadSubjects(entry, reader) }
        }
            .Means("Subjects that are allowed: one, or a list."),
        new ConfigOption<SubjectPermissions>
        {
            Name = "deny", Type = OptionType.Any,
            Apply = (p, entry, reader) => p with { Deny = ReadSubjects(entry, reader) }
        }
            .Means("Subjects that are denied, even if `allow` has them: one, or a list."));

    private static readonly OptionSchema<ResponsePermission> Responses = new(
        Option.Integer<ResponsePermission>("max", (r, value) => value == 0 ? r : r with { MaxMessages = (int)Math.Clamp(value, int.MinValue, int.MaxValue) })
            .Or("max_msgs", "max_messages", "max_responses")
            .Means("Answers to one request; a negative number is no limit.", "1"),
        Option.Duration<ResponsePermission>("expires", (r, value) => value == TimeSpan.Zero ? r : r with { Expires = value }).Or("expiration", "ttl")
            .Means("Time to answer; a negative duration is no limit.", "2m"));

    public static readonly OptionSchema<UserPermissions> Keys = new(
        Option.Block<UserPermissions>("publish", Subjects, ReadPublish).Or("pub", "import")
            .Means("Subjects that the user may publish to: one, a list, or a block."),
        Option.Block<UserPermissions>("subscribe", Subjects, ReadSubscribe).Or("sub", "export")
            .Means("Subjects that the user may subscribe to, each alone or followed by the name of a queue group: one, a list, or a block."),
        Option.Block<UserPermissions>("allow_responses", Responses, ReadResponses).Or("publish_allow_responses")
            .Means("Let the user answer the requests that it receives on whatever subject they name: `true`, or a block with limits.", "false"));

    /// <summary>The keys for routes.</summary>
    public static readonly OptionSchema<UserPermissions> Routes = new(
        Option.Block<UserPermissions>("import", Subjects, ReadPublish).Or("publish", "pub")
            .Means("Subjects whose messages this server takes from others: one, a list, or a block."),
        Option.Block<UserPermissions>("export", Subjects, ReadSubscribe).Or("subscribe", "sub")
            .Means("Subjects whose messages it gives to others."));

    private static UserPermissions ReadPublish(UserPermissions permissions, ConfigEntry entry, SchemaReader reader)
    {
        var publish = ReadSide(entry, "publish", reader);
        foreach (var subject in publish.Allow.Concat(publish.Deny).Where(subject => SubjectPermissions.WordsOf(subject).Length > 1))
        {
            reader.Report.AddWarning(entry.Location, $"publish permission \"{subject}\" matches no subject: only subscribe permissions can name a queue group");
        }

        return permissions with { Publish = publish };
    }

    private static UserPermissions ReadSubscribe(UserPermissions permissions, ConfigEntry entry, SchemaReader reader) =>
        permissions with { Subscribe = ReadSide(entry, "subscribe", reader) };

    /// <summary>Reads publish or subscribe permissions. A plain subject or list means <c>allow</c>.</summary>
    private static SubjectPermissions ReadSide(ConfigEntry entry, string name, SchemaReader reader) => OptionValue.Typed(entry.Value) is ConfigMap
        ? reader.ReadBlock(Subjects, entry, name, new SubjectPermissions())
        : new SubjectPermissions { Allow = ReadSubjects(entry, reader) };

    private static IReadOnlyList<string> ReadSubjects(ConfigEntry entry, SchemaReader reader)
    {
        var value = entry.Value is ConfigString text ? new ConfigArray([text]) : entry.Value;
        if (!OptionValue.TryConvert(value, OptionType.Strings, out var subjects, out _))
        {
            reader.Refuse(entry, "a subject or a list of subjects");
            return [];
        }

        foreach (var subject in ((string[])subjects).Where(subject => !IsSubject(subject)))
        {
            reader.AddError(entry, $"{entry.Key} has an invalid subject: \"{subject}\"");
        }

        if (subjects is string[] { Length: 0 } && !entry.Key.Equals("deny", StringComparison.OrdinalIgnoreCase))
        {
            reader.Report.AddWarning(entry.Location, $"{entry.Key} is an empty list, which allows every subject");
        }

        return (string[])subjects;
    }

    /// <summary>A subject, perhaps with the name of a queue group behind it.</summary>
    private static bool IsSubject(string text) => SubjectRules.IsValid(Encoding.UTF8.GetBytes(text))
        || (SubjectPermissions.WordsOf(text) is [var subject, _] && SubjectRules.IsValid(Encoding.UTF8.GetBytes(subject)));

    private static UserPermissions ReadResponses(UserPermissions permissions, ConfigEntry entry, SchemaReader reader)
    {
        if (OptionValue.Typed(entry.Value) is ConfigMap)
        {
            return permissions with { Responses = reader.ReadBlock(Responses, entry, "allow_responses", new ResponsePermission()) };
        }

        if (OptionValue.TryConvert(entry.Value, OptionType.Boolean, out var isAllowed, out _))
        {
            return permissions with { Responses = isAllowed is true ? new ResponsePermission() : null };
        }

        reader.Refuse(entry, "true, false or a block with max and expires");
        return permissions;
    }
}
