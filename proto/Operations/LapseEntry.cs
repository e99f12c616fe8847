namespace Cheops.Proto.Operations;

/// <summary>
/// A site's replica lacks changes that the group does not wait for any more, as after the site was put back to a backup. The entry brings
/// an operation that stands for those changes. No site executes it: it is applied at the other sites, and has failed at this one.
/// </summary>
/// <param name="Operation">A read of the replicant. Its origin is the site.</param>
/// <param name="Answer">What the site has found. With <see cref="ServiceResult.NoReplica"/> it has no replica at all.</param>
public sealed record LapseEntry(Operation Operation, ServiceResult Answer) : GroupEntry
{
    private protected override byte Tag => 33;

    /// <inheritdoc/>
    public override bool HasWideUser => Operation.HasWideUser;

    /// <inheritdoc/>
    public override byte Needs => 4;

    /// <inheritdoc/>
    public override GroupEntry Map(Func<Operation, Operation> request, Func<OperationId, ServiceResult, ServiceResult> response) =>
        this with { Operation = request(Operation), Answer = response(Operation.Id, Answer) };

    private protected override void Write(EntryWriter writer)
    {
        Operation.Write(writer);
        writer.Small(Answer.Status).Text(Answer.Excerpt);
    }

    internal static LapseEntry Read(ref EntryReader reader) =>
        new(Operation.Read(ref reader), new ServiceResult(reader.Small(), "", reader.Text(Bounds.ResponseExcerptSizeMax)));

    private protected override bool IsValid =>
        Operation is { IsValid: true, Kind: OperationKind.Update, Method: "GET", RetrySafety: RetrySafety.Idempotent }
        && Operation.Replicant.MetaId.Length > 0;
}
