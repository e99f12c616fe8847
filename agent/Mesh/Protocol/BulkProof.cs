namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// Holds bodies back after a cut, until the peer has acknowledged an empty frame on the bulk lane. Guarded by the link's lock.
/// </summary>
/// <remarks>
/// Heartbeats prove only the control lane. The cut may have cost the bulk lane its connection, and the transport learns that seconds
/// later. What is sent meanwhile is lost, and no later frame shows the gap. The empty frame alone can be repeated: it is the lane's first
/// of its epoch, and the peer drops a repeated number.
/// </remarks>
internal sealed class BulkProof(LinkSession link)
{
    private bool _isUnderWay;

    /// <summary>Whether the lane is in doubt. It is set only where an epoch begins.</summary>
    public bool IsNeeded { get; set; }

    /// <summary>Whether a frame of the bulk lane has to wait. The first that does starts the proof.</summary>
    public bool HoldsBack(long now)
    {
        if (!IsNeeded || !link.PeerPaces) return false;
        if (_isUnderWay) return true;
        _isUnderWay = true;
        link.Queues.Window.OnSent(LinkLane.Bulk, link.WriteFirstOfBulk(now), TrafficClass.SmallBulk, SendWindow.CostOf(0), now);
        return true;
    }

    /// <summary>Sends the frame again, if it is still unacknowledged.</summary>
    public void Repeat(long now)
    {
        if (IsNeeded && _isUnderWay) link.WriteFirstOfBulk(now);
    }

    /// <summary>The lane counts from 1 again.</summary>
    public void OnEpoch() => _isUnderWay = false;
}
