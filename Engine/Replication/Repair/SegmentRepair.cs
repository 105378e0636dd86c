using Bayou.Links;
using Bayou.Raft;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Replication.Snapshots;
using Bayou.Storage;

namespace Bayou.Replication.Repair;

/// <summary>
/// Mends damaged segments with the bytes of any other replica that has them: committed data are the same everywhere. Runs alongside the replica's ordinary
/// work, and asks one member after the other until no damage is left. Runs on the group's worker.
/// </summary>
internal sealed class SegmentRepair(Replica replica, ReplicaServices services)
{
    private const int TicksBetweenTries = 10;
    private const int TicksBeforeReport = 100;

    /// <summary>A disk that has failed a read is not asked for everything again at once.</summary>
    private const int TicksAfterFailedRead = 600;

    private int _ticks;
    private bool _isReported;
    private int _tries;
    private ulong _asked;
    private SegmentImport? _import;
    private SegmentFetch? _fetch;
    private bool _isPreparing;
    private bool _isVerifying;
    private long _nextVerification;

    /// <summary>Whether any segment of this replica is known to be damaged.</summary>
    public bool IsNeeded => replica.Messages is { Faults.Count: > 0 };

    /// <summary>Set when <see cref="Verify"/> has read everything, so that <see cref="IsNeeded"/> knows of all damage.</summary>
    public bool IsVerified { get; set; }

    /// <summary>
    /// Starts or continues a repair. None starts while <paramref name="isBusy"/>: a snapshot is replacing the segments, which mends them too.
    /// </summary>
    public void Tick(RaftNode node, bool isBusy)
    {
        if (_fetch is { } fetch)
        {
            fetch.Tick();
            GoOn();
        }
        else if (!isBusy && !_isPreparing && IsNeeded && _ticks++ % TicksBetweenTries == 0)
        {
            AskForManifest(node);
        }
    }

    /// <summary>Starts fetching the damaged parts, once the member that was asked has sent its manifest.</summary>
    public void OnManifest(SiloNumber from, Manifest answer, bool isBusy)
    {
        if (isBusy || replica.Messages is not { IsImporting: false } || answer.From != _asked || answer.Data.IsEmpty || !IsNeeded)
        {
            return;
        }

        _import = replica.Messages!.BeginRepair(ChannelManifest.Decode(answer.Data.Span));
        _fetch = new SegmentFetch(replica, services, _import, from);
        GoOn();
    }

    public void OnChunk(Chunk chunk)
    {
        if (_fetch is { } fetch)
        {
            fetch.OnChunk(chunk);
            GoOn();
        }
    }

    public void OnPrepared(ImportPrepared outcome)
    {
        if (!_isPreparing || _import != outcome.Import)
        {
            return;
        }

        if (outcome.IsSound)
        {
            _import!.Complete();
        }

        End();
        if (!IsNeeded)
        {
            services.Observer.OnMended(replica.Group);
        }
    }

    /// <summary>Finds damage by reading everything, off the worker, since ordinary reads may not reach it for a long time.</summary>
    public void Verify()
    {
        if (replica.Messages is null || _isVerifying || services.Now < _nextVerification)
        {
            return;
        }

        _isVerifying = true;
        services.Scheduler.RunLong(async () =>
        {
            var isRead = false;
            try
            {
                await services.Verifications.RunAsync(() => services.Store.Files?.Verify(replica.Group));
                isRead = true;
            }
            catch (ObjectDisposedException)
            {
                // The server has stopped meanwhile.
            }
            finally
            {
                replica.Post(new WorkerAction(_ => EndVerification(isRead)));
            }
        });
    }

    /// <summary>Cancels the repair to make way for a snapshot, unless its fetched data are already being checked.</summary>
    public void Cancel()
    {
        if (!_isPreparing)
        {
            End();
        }
    }

    private void EndVerification(bool isRead)
    {
        (_isVerifying, IsVerified) = (false, isRead);
        _nextVerification = isRead ? 0 : services.Now + (TicksAfterFailedRead * services.Options.Tick.Ticks);
    }

    private void AskForManifest(RaftNode node)
    {
        if (!_isReported && _ticks > TicksBeforeReport && replica.IsAloneHere && services.Peers.Current.Silos.Count > 1)
        {
            _isReported = true;
            replica.StaysDamaged([]);
        }

        var others = node.ConfState.Voters.Concat(node.ConfState.Learners).Where(member => member != node.Id).ToList();
        if (others.Count > 0)
        {
            _asked = others[_tries++ % others.Count];
            replica.Send(new ReplicaId(_asked).Silo, PeerLane.Control, FrameItem.ManifestRequest, new ManifestRequest
            {
                Group = replica.Group.Value,
                From = node.Id,
                To = _asked,
            });
        }
    }

    private void GoOn()
    {
        if (_fetch!.HasFailed)
        {
            End();
        }
        else if (_fetch.IsComplete)
        {
            _fetch = null;
            _isPreparing = true;
            ImportPrepared.Begin(replica, services, _import!);
        }
    }

    private void End()
    {
        _import?.Dispose();
        _import = null;
        _fetch = null;
        _isPreparing = false;
    }
}
