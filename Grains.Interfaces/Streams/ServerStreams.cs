using System.Text;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Interfaces.Streams;

/// <summary>The names of the streams that the server makes for itself. A name that is asked about may have an account.</summary>
public static class ServerStreams
{
    public const string MqttSessions = "$MQTT_sessions";
    public const string MqttLog = "$MQTT_log";

    /// <summary>Has the name and subjects of nats-server's stream, so that a store that was taken over needs no conversion.</summary>
    public const string MqttRetained = "$MQTT_rmsgs";

    /// <summary>Begins the subject under which a retained value is stored.</summary>
    public const string MqttRetainedPrefix = "$MQTT.rmsgs.";

    /// <summary>
    /// The one subject that the stream of sessions captures; the server stores the sessions under others. With two tokens, as 0.4.0 made it, it overlaps a
    /// user's stream on <c>*.*</c>. That of the log is chosen alike.
    /// </summary>
    public const string MqttSessionsSubject = "$MQTT.$own.sessions", MqttLogSubject = "$MQTT.$own.log";

    /// <summary>Begins the subject under which a session is stored.</summary>
    public const string MqttSessionPrefix = "session.";

    /// <summary>Begins the subject of a list of filters of a large session.</summary>
    public const string MqttFiltersPrefix = "filters.";

    /// <summary>The header of a session that has got further filters. Without room, it counts as a new session does.</summary>
    public const string MqttGrowthLine = "Nats-Session-Grows: 1\r\n";

    public static bool IsOwn(string stream) => ChannelKey.Parse(stream).Name.StartsWith('$');

    /// <summary>Whether it has sessions, messages or retained values of MQTT: one of Bayou's three, or one that a takeover has brought.</summary>
    public static bool IsOfMqtt(string stream) => ChannelKey.Parse(stream).Name.StartsWith("$MQTT_", StringComparison.Ordinal);

    /// <summary>Whether it is the log of MQTT of this cluster, or that of a leaf without JetStream.</summary>
    public static bool IsMqttLog(string stream) => ChannelKey.Parse(stream).Name.StartsWith(MqttLog, StringComparison.Ordinal);

    /// <summary>
    /// The beginning of all subjects in a stream of MQTT's sessions, into which no client can publish one: empty for that of this cluster, and not for that of
    /// a leaf without JetStream. Null for any other stream.
    /// </summary>
    public static string? FindSessionPrefix(StreamSettings stream)
    {
        var name = ChannelKey.Parse(stream.Name).Name;
        var ofLeaf = name.StartsWith($"{MqttSessions}_", StringComparison.Ordinal) ? $"$MQTT.at.{name[(MqttSessions.Length + 1)..]}.sessions." : null;
        return stream is not { Subjects: [var subject], Transform: null, Sources: [] } ? null
            : name == MqttSessions && subject is MqttSessionsSubject or "$MQTT.sessions" ? ""
            : subject == $"{ofLeaf}>" ? ofLeaf
            : null;
    }

    /// <summary>The beginning of the subjects of retained values in a stream of them, of this cluster or of a leaf. Null for any other stream.</summary>
    public static string? FindRetainedPrefix(StreamSettings stream) =>
        stream is not { Subjects: [var subject], Transform: null, Sources: [], MaxMessagesPerSubject: 1 } ? null
        : ChannelKey.Parse(stream.Name).Name is var name && name == MqttRetained ? MqttRetainedPrefix
        : name.StartsWith($"{MqttRetained}_", StringComparison.Ordinal) ? subject[..^1] + MqttRetainedPrefix
        : null;

    /// <summary>Whether the server stores a session, or a part of one, under this subject.</summary>
    public static bool IsOfSession(ReadOnlySpan<byte> subject) => Begins(subject, MqttSessionPrefix) || Begins(subject, MqttFiltersPrefix);

    private static bool Begins(ReadOnlySpan<byte> subject, string prefix) => subject.Length >= prefix.Length && Ascii.Equals(subject[..prefix.Length], prefix);
}
