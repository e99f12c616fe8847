namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// Holds bodies back after a cut, until an empty frame has passed the bulk lane in each direction. Guarded by the link's lock.
/// </summary>
/// <remarks>
/// Heartbeats prove only the control lane. The cut may have cost the bulk lane its connection, and the transport learns that seconds
/// later. What is sent meanwhile is lost, and no later frame shows the gap. One direction proves too little: TCP may still wait to repeat
/// a ping in the other one, and the connection is then closed as stale in the middle of a body. The empty frame alone can be repeated: it
/// is the lane's first of its epoch, and the peer drops a repeated number.
/// </remarks>
internal sealed class BulkProof(LinkSession link)
{
    private bool _isUnderWay;
    private bool _isAcknowledged;
    private bool _isHeard;

    /// <summary>Whether the lane is in doubt. It is set only while nothing was sent on it in this epoch.</summary>
    public bool IsNeeded { get; set; }

    /// <summary>Whether the peer responds to the frame with its own.</summary>
    public bool IsMutual { get; set; }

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
        if (IsNeeded && _isUnderWay && !_isAcknowledged) link.WriteFirstOfBulk(now);
    }

    /// <summary>The peer has acknowledged a frame of the lane.</summary>
    public void OnAcknowledged()
    {
        _isAcknowledged = true;
        if (_isHeard || !IsMutual) IsNeeded = false;
    }

    /// <summary>The lane's first frame of this epoch has arrived.</summary>
    /// <param name="awaitsOne">Whether it is the peer's proof, and this end has sent nothing on the lane.</param>
    /// <param name="now">Now.</param>
    public void OnFirstFrame(bool awaitsOne, long now)
    {
        _isHeard = true;
        if (awaitsOne && IsMutual)
        {
            IsNeeded = true;
            HoldsBack(now);
        }
        else if (IsNeeded && _isAcknowledged)
        {
            IsNeeded = false;
            link.Queues.Fill(now);
        }
    }

    /// <summary>The lane counts from 1 again.</summary>
    public void OnEpoch() => (_isUnderWay, _isAcknowledged, _isHeard) = (false, false, false);
}
