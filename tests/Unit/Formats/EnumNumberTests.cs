using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Replication.Consensus.Moves;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Table;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The numbers of enums that are stored or sent. A new member gets a new number, and a line here.</summary>
public sealed class EnumNumberTests
{
    [Fact]
    public void Enums_of_entries_and_records_keep_their_numbers()
    {
        Pin<OperationKind>(
            ((byte)OperationKind.Create, 1), ((byte)OperationKind.Update, 2), ((byte)OperationKind.Delete, 3),
            ((byte)OperationKind.Move, 4));
        Pin<RetrySafety>(((byte)RetrySafety.Idempotent, 1), ((byte)RetrySafety.VerifyByLookup, 2), ((byte)RetrySafety.JournalFirst, 3));
        Pin<Decision>(
            ((byte)Decision.Accepted, 1), ((byte)Decision.Refused, 2), ((byte)Decision.NotExecuted, 3), ((byte)Decision.Moved, 4),
            ((byte)Decision.GivenUp, 5));
        Pin<SiteResult>(
            ((byte)SiteResult.Applied, 1), ((byte)SiteResult.Failed, 2), ((byte)SiteResult.Skipped, 3), ((byte)SiteResult.InDoubt, 4));
        Pin<Resolve>(
            ((byte)Resolve.Retry, 1), ((byte)Resolve.Skip, 2), ((byte)Resolve.Done, 3), ((byte)Resolve.Permit, 4),
            ((byte)Resolve.GiveUp, 5));
        Pin<MoveMarkKind>(
            ((byte)MoveMarkKind.Closed, 1), ((byte)MoveMarkKind.Opened, 2), ((byte)MoveMarkKind.CalledOff, 3),
            ((byte)MoveMarkKind.Returned, 4));
        Pin<ReplicationOperator>(
            ((byte)ReplicationOperator.Eventual, 0), ((byte)ReplicationOperator.Strong, 1), ((byte)ReplicationOperator.Mergeable, 2),
            ((byte)ReplicationOperator.Divided, 3), ((byte)ReplicationOperator.Fleet, 4));
        Pin<SiteStep>(
            ((byte)SiteStep.Pending, 0), ((byte)SiteStep.Applied, 1), ((byte)SiteStep.Failed, 2), ((byte)SiteStep.Skipped, 3),
            ((byte)SiteStep.InDoubt, 4), ((byte)SiteStep.Removed, 5), ((byte)SiteStep.Replaced, 6));
    }

    [Fact]
    public void Enums_of_calls_and_frames_between_agents_keep_their_numbers()
    {
        Pin<MoveStatus>(
            ((byte)MoveStatus.Unknown, 0), ((byte)MoveStatus.Lives, 1), ((byte)MoveStatus.Leaves, 2), ((byte)MoveStatus.Gone, 3));
        Pin<ReplicaCondition>(
            ((byte)ReplicaCondition.Unknown, 0), ((byte)ReplicaCondition.Missing, 1), ((byte)ReplicaCondition.Same, 2),
            ((byte)ReplicaCondition.Differs, 3),
            ((byte)ReplicaCondition.Refused, 4));
        Pin<LinkError>(
            ((byte)LinkError.UnknownSite, 0), ((byte)LinkError.SiteDown, 1), ((byte)LinkError.Draining, 2),
            ((byte)LinkError.TooManyStreams, 3), ((byte)LinkError.Late, 4), ((byte)LinkError.ServiceRefused, 5), ((byte)LinkError.Reset, 6),
            ((byte)LinkError.LinkLost, 7), ((byte)LinkError.TooOld, 8));
        Pin<LinkLane>(((byte)LinkLane.Control, 0), ((byte)LinkLane.Bulk, 1));
        Pin<FrameKind>(
            ((byte)FrameKind.Heartbeat, 1), ((byte)FrameKind.Open, 2), ((byte)FrameKind.Data, 3), ((byte)FrameKind.Credit, 4),
            ((byte)FrameKind.Reset, 5), ((byte)FrameKind.BulkAcknowledgement, 6), ((byte)FrameKind.Message, 7),
            ((byte)FrameKind.ControlAcknowledgement, 16), ((byte)FrameKind.Part, 17), ((byte)FrameKind.Backlog, 18));
        Pin<FrameFlags>(
            ((byte)FrameFlags.None, 0), ((byte)FrameFlags.End, 1), ((byte)FrameFlags.Acknowledge, 16), ((byte)FrameFlags.LastPart, 32));
    }

    [Fact]
    public void Enums_of_groups_and_the_table_keep_their_numbers()
    {
        Pin<GroupFrameKind>(
            ((byte)GroupFrameKind.PreVote, 1), ((byte)GroupFrameKind.Vote, 2), ((byte)GroupFrameKind.Append, 3),
            ((byte)GroupFrameKind.Snapshot, 4), ((byte)GroupFrameKind.Propose, 5), ((byte)GroupFrameKind.Barrier, 6),
            ((byte)GroupFrameKind.Committed, 7), ((byte)GroupFrameKind.Sleep, 8), ((byte)GroupFrameKind.Grant, 9),
            ((byte)GroupFrameKind.Lead, 10), ((byte)GroupFrameKind.Found, 11), ((byte)GroupFrameKind.Compare, 12),
            ((byte)GroupFrameKind.Remove, 14), ((byte)GroupFrameKind.RemoveSite, 15), ((byte)GroupFrameKind.HasMet, 16),
            ((byte)GroupFrameKind.Reported, 20), ((byte)GroupFrameKind.Leaderless, 21), ((byte)GroupFrameKind.Forked, 22),
            ((byte)GroupFrameKind.Reply, 64), ((byte)GroupFrameKind.Refused, 65), ((byte)GroupFrameKind.Fragment, 96));
        Pin<GroupRefusal>(
            ((byte)GroupRefusal.UnknownGroup, 1), ((byte)GroupRefusal.Incarnation, 2), ((byte)GroupRefusal.Unable, 3),
            ((byte)GroupRefusal.NotLeader, 4), ((byte)GroupRefusal.Busy, 5), ((byte)GroupRefusal.Full, 6),
            ((byte)GroupRefusal.NotMember, 7), ((byte)GroupRefusal.NotMet, 8), ((byte)GroupRefusal.IsUp, 9));
        Pin<GroupRecordKind>(
            ((byte)GroupRecordKind.Entry, 1), ((byte)GroupRecordKind.EntryAgain, 2), ((byte)GroupRecordKind.Vote, 3),
            ((byte)GroupRecordKind.Commit, 4), ((byte)GroupRecordKind.Founding, 5), ((byte)GroupRecordKind.Snapshot, 6),
            ((byte)GroupRecordKind.Restoring, 7), ((byte)GroupRecordKind.Begin, 8), ((byte)GroupRecordKind.Met, 9));
        Pin<EntryKind>(((byte)EntryKind.Begin, 1), ((byte)EntryKind.Proposed, 2), ((byte)EntryKind.Roster, 3));
        Pin<TableRecordKind>(((byte)TableRecordKind.There, 1), ((byte)TableRecordKind.Removed, 2));
    }

    [Fact]
    public void The_digits_in_a_version_of_several_sites_keep_their_meaning() =>
        Pin<Shown>(((byte)Shown.Nothing, 0), ((byte)Shown.Part, 1), ((byte)Shown.All, 2));

    private static void Pin<T>(params (byte Actual, byte Expected)[] members)
        where T : struct, Enum
    {
        Assert.Equal(members.Select(one => one.Expected), members.Select(one => one.Actual));
        Assert.Equal(members.Length, Enum.GetValues<T>().Length);
    }
}
