namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Sends <see cref="LateValues"/> to the subscriptions that have missed them, each as the retained message of a SUBSCRIBE is sent.</summary>
internal sealed partial class Session
{
    /// <summary>Null until there is one.</summary>
    private Queue<RetainedRead>? _lateReads;

    public void OfferRetained(string filter, LateValue value)
    {
        lock (_gate)
        {
            if (_index.Find(filter) is not { } subscription || subscription.RetainedTicks < value.PublishedTicks)
            {
                return;
            }

            (_lateReads ??= []).Enqueue(new RetainedRead(subscription, until: ulong.MaxValue, logEnd: 0) { After = value.After, Subject = value.Subject });
        }

        _wake.Set();
    }

    private bool BeginLateRead(RetainedRead read)
    {
        Pause();
        lock (_gate)
        {
            // The subscription may have got a later value of the topic that still waits. It must get that again, behind this one.
            read.Subscription.RetainedTicks = _stores.Time.GetUtcNow().UtcTicks;
            if (_index.Find(read.Filter) == read.Subscription && _retainedReads.Find(read.Filter) is null)
            {
                _retainedReads.Set(read);
            }

            _resumeCount++;
        }

        return true;
    }
}
