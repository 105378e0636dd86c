using System.Globalization;
using System.Text;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Bayou.Fuzz.Requests;

/// <summary>Requests of NATS Streaming. Their fields come from the descriptors of the messages, so each of them can become extreme.</summary>
internal sealed class StanScript(Values values)
{
    private const string Client = "fuzzer";

    private bool _isConnected;

    public IEnumerable<Step> Draw()
    {
        var (dice, channel) = (values.Dice, "stan." + values.Prefix);
        if (!_isConnected || dice.OneIn(10))
        {
            var connect = new ConnectRequest { ClientId = Client, HeartbeatInbox = "push.heartbeat", Protocol = 1, PingInterval = 5, PingMaxOut = 3 };
            yield return Send(StanClient.Discover, connect, _isConnected);
            _isConnected = true;
        }

        var subscribe = new SubscriptionRequest
        {
            ClientId = Client,
            Subject = channel,
            Inbox = "push.stan" + values.Small(),
            MaxInFlight = 4,
            AckWaitInSecs = 1,
            QGroup = dice.Pick("", "group"),
            DurableName = dice.Pick("", "durable"),
            StartPosition = (StartPosition)dice.Between(0, 4),
        };
        var delay = dice.Pick("", "", "/1s", "/" + values.ExtremeDuration(), "/" + values.ExtremeTime());
        var leave = new UnsubscribeRequest { ClientId = Client, Subject = channel, Inbox = subscribe.Inbox, DurableName = subscribe.DurableName };
        yield return dice.Between(0, 11) switch
        {
            < 5 => Send($"_STAN.pub.{StanClient.Cluster}.{channel}", new PubMsg
            {
                ClientId = Client,
                Guid = "guid" + dice.Between(0, 99),
                Subject = channel + delay,
                Data = ByteString.CopyFromUtf8(Messages.Secret),
            }),
            < 9 => Send("_STAN.sub." + StanClient.Cluster, subscribe),
            9 => Send(dice.Pick("_STAN.unsub.", "_STAN.subclose.") + StanClient.Cluster, leave),
            10 => Send(StanClient.Discover + ".pings", new Ping()),
            _ => Send("_STAN.close." + StanClient.Cluster, new CloseRequest { ClientId = Client }),
        };
    }

    /// <summary>Appends an extreme value of a field, which replaces the first one. NATS Streaming answers only requests that it can read and place.</summary>
    private Request Send(string subject, IMessage message, bool mayVary = true)
    {
        using var bytes = new MemoryStream();
        var isVaried = mayVary && values.Dice.OneIn(2);
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            message.WriteTo(output);
            var field = values.Dice.Pick([.. message.Descriptor.Fields.InFieldNumberOrder()]);
            if (isVaried && field.FieldType is FieldType.String or FieldType.Bytes)
            {
                output.WriteTag(field.FieldNumber, WireFormat.WireType.LengthDelimited);
                output.WriteBytes(ByteString.CopyFrom(values.Dice.OneIn(2) ? values.ExtremeText() : values.ExtremeSubject(), Encoding.Latin1));
            }
            else if (isVaried)
            {
                output.WriteTag(field.FieldNumber, WireFormat.WireType.Varint);
                output.WriteUInt64(Int128.TryParse(values.ExtremeNumber(), CultureInfo.InvariantCulture, out var number) ? unchecked((ulong)number) : 0);
            }
        }

        return new Request(subject, Encoding.Latin1.GetString(bytes.ToArray()), isVaried || message is Ping ? Answers.Any : Answers.One);
    }
}
