using System.Text;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Handles single messages that the client's user may not have. Those of a denial that the session has always had are dropped. Any other denial may be a
/// mistake, or another user's, so its messages are withheld: they stay open deliveries outside the window, which each new connection tries again.
/// Session.Passes.cs keeps those that are too many for this.
/// </summary>
internal sealed partial class Session
{
    private static readonly SubjectPermissions Unrestricted = new();

    /// <summary>The oldest comes first.</summary>
    private readonly List<Delivery> _withheld = [];

    /// <summary>See <see cref="SessionRecord.Denied"/>.</summary>
    private string[] _denied = [];

    private byte[][] _deniedPatterns = [];

    /// <summary>The right to subscribe under which this connection has withheld messages, or given them back to a shared subscription; null if none.</summary>
    private SubjectPermissions? _withheldUnder;

    /// <summary>Called when a withheld message is dropped, because the record has room neither for it nor for a pass.</summary>
    public required Action WithheldDropped { private get; init; }

    private SubjectPermissions Right => RightOf(_output.Connection.Permissions);

    private uint DeniedChecksum => Checksum.Crc32C(Encoding.UTF8.GetBytes(string.Join('\n', _denied.Order(StringComparer.Ordinal))));

    /// <summary>Takes the connection's new permissions; true if it must end, so that the next one tries the withheld messages again.</summary>
    public bool TakeRights()
    {
        lock (_gate)
        {
            var right = Right;
            SetDenied(_denied.Intersect(right.Deny, StringComparer.Ordinal));
            PlanPass();
            return IsPersistent && _withheldUnder is { } former
                && !(former.Allow.SequenceEqual(right.Allow, StringComparer.Ordinal) && former.Deny.SequenceEqual(right.Deny, StringComparer.Ordinal));
        }
    }

    private static SubjectPermissions RightOf(ConnectionPermissions? permissions) => permissions?.Granted.Subscribe ?? Unrestricted;

    /// <summary>Whether the client's user may have a stored message. If so, it may also answer it.</summary>
    private bool MayReceive(ConnectionPermissions? permissions, in PublishedMessage message, byte[]? shareName = null) => permissions is null
        || ((permissions.AllowSubscribe(message.Subject, queueGroup: []) || IsOfGroup(message.Subject))
            && permissions.AllowDelivery(message with { ReplyTo = HeaderBlock.Find(message.Headers, MqttHeaders.Reply) }, shareName));

    private bool IsOfGroup(ReadOnlySpan<byte> subject)
    {
        foreach (var subscription in _index.FindCandidates(subject))
        {
            if (subscription.Filter.Group is not null && subscription.Matches(subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Under the lock.</summary>
    private void SetDenied(IEnumerable<string> patterns)
    {
        _denied = [.. patterns];
        _deniedPatterns = Array.ConvertAll(_denied, Encoding.UTF8.GetBytes);
        foreach (var member in _members)
        {
            member.Rights = DescribeRights(member.Subscription);
        }
    }

    /// <summary>Notes that permissions have refused a subject; true if that is new to the session.</summary>
    private bool NoteDenial(byte[] subject, ConnectionPermissions? permissions)
    {
        lock (_gate)
        {
            foreach (var pattern in _deniedPatterns)
            {
                if (Wildcards.MatchesStored(pattern, subject))
                {
                    return false;
                }
            }

            _withheldUnder ??= RightOf(permissions);
        }

        if (permissions != _output.Connection.Permissions && TakeRights())
        {
            _fail(new MqttException(ReasonCode.AdministrativeAction, "the user's permissions have just changed"));
        }

        return true;
    }

    /// <summary>Takes a message that permissions have refused out of the window.</summary>
    private void Withhold(Waiting waiting, ConnectionPermissions? permissions)
    {
        if (waiting.Delivery is not { } delivery)
        {
            return;
        }

        var isNew = !waiting.IsRetained && NoteDenial(waiting.Subject, permissions);
        lock (_gate)
        {
            if (_inFlight.GetValueOrDefault(delivery.Record.Id) != delivery)
            {
                return;
            }

            delivery.Record = delivery.Record with { IsUnsent = waiting.IsFirst };
            delivery.Member?.Refuse(delivery.Record.Sequence, isNew);
            if (!isNew || !IsPersistent || delivery.Member is not null)
            {
                Drop(delivery);
                return;
            }

            (delivery.IsOpen, delivery.IsWithheld) = (false, true);
            _openCount--;
            _withheld.Add(delivery);
            SaveSoon();

            // Half of the packet ids stay free.
            if (_withheld.Count <= Math.Min(short.MaxValue, _stores.Sessions.MaxDeliveries))
            {
                return;
            }

            Drop(_withheld[0]);
        }

        WithheldDropped();
    }

    /// <summary>Under the lock. The client may hold the packet id of a delivery of QoS 2 that was sent, so that one is released.</summary>
    private void Drop(Delivery delivery)
    {
        if (delivery.Record is { Qos: 2, IsUnsent: false })
        {
            EndWithholding(delivery);
            delivery.Record = delivery.Record with { IsReleased = true };
            _releases.Add(delivery.Record.Id);
        }
        else
        {
            Complete(delivery);
        }
    }

    /// <summary>Under the lock.</summary>
    private void EndWithholding(Delivery delivery)
    {
        if (delivery.IsWithheld)
        {
            delivery.IsWithheld = false;
            _withheld.Remove(delivery);
        }
    }
}
