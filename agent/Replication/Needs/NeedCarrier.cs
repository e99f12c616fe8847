using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>
/// Brings what a resource needs from this site to those that lack it, transitively. Planning changes nothing, so a request that is
/// refused for what cannot come leaves nothing behind. For a request that is refused later, <see cref="EndAsync"/> takes the needs back.
/// </summary>
/// <remarks>
/// A replicant of other sites is extended to a new site only where the agent asserts users, and not under <c>&amp;~</c>. A site that was
/// down gets only the needs that were no replicants yet. If it refuses one, it creates the resource with what it has.
/// </remarks>
internal sealed class NeedCarrier(
    ReplicationContext context,
    GroupRegistry groups,
    LocalInstance instance,
    NeedFinder finder,
    ISiteAdditions additions,
    NeedWithdrawal withdrawal)
{
    private readonly string _site = context.Site;
    private readonly Turns<ReplicantKey> _turns = new();
    private readonly NeedClaims _claims = new();

    /// <summary>Adds needs to a plan, each after what it needs itself.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="subject">The resource that has the needs, as messages name it.</param>
    /// <param name="needs">The needs.</param>
    /// <param name="isDivided">Whether that resource is divided between the sites.</param>
    /// <param name="mayRefuse">Whether the plan is of no use without that resource.</param>
    public async Task PlanAsync(NeedPlan plan, string subject, List<Need> needs, bool isDivided = false, bool mayRefuse = true)
    {
        foreach (var found in await Task.WhenAll(needs.FindAll(IsNew).ConvertAll(need => LookAsync(plan, need))))
        {
            var (need, isRequired) = (found.Need, mayRefuse && found.Need.IsRequired);
            if (found.Having.Count > 0 && found.Shown is not null && need.Kind.WhyNeverCopied.Length == 0)
                plan.Notes.Add($"{need} is not copied to {NeedFinding.Names(found.Having)}, where it exists already");
            foreach (var difference in found.Differences) plan.Notes.Add($"{subject} depends on {difference}");
            if (found.Lacking.Count + found.Away.Count == 0)
            {
                // A replicant that is at all sites already may need something that is not.
                if (found is { Record: not null, Having: [], IsHidden: false } && !need.Kind.References.IsEmpty)
                    await PlanAsync(plan, need.ToString(), await finder.OfAsync(need, plan.User), false, mayRefuse: false);
            }
            else if (isDivided && need.Dependency == Dependency.Reliance && IsOnce(plan, need))
            {
                plan.Refusal ??= NeedProblems.IsThereOnce(subject, need, plan.Sites);
            }
            else if (await WhyNotBroughtAsync(plan, found) is not { } reason)
            {
                var further = finder.InShown(found.Key, need.Kind.RecordedName, found.Shown!.Body);
                await PlanAsync(plan, need.ToString(), further, false, isRequired);
                plan.Queue.Add(new Cargo(found, subject, isRequired));
            }
            else if (isRequired && found.Shown is not null && found.Lacking.Count > 0)
            {
                plan.Refusal ??= NeedProblems.Missing(found, found.Describe(subject, _site, reason));
            }
            else if ((!need.IsOptional || found.Shown is not null) && (found.Lacking.Count > 0 || need.Kind.WhyNeverCopied.Length == 0))
            {
                plan.Notes.Add(found.Describe(subject, _site, reason));
            }
        }

        bool IsNew(Need need)
        {
            if (plan.Seen.Count < Bounds.NeedsMax + plan.Wanted.Count) return plan.Seen.Add(need.Key);
            if (!plan.Seen.Contains(need.Key)) plan.Refusal ??= NeedProblems.TooMany(subject);
            return false;
        }
    }

    /// <summary>Brings what a plan has queued. It stops at the first required resource that does not arrive.</summary>
    /// <exception cref="GroupException">Some sites cannot agree now.</exception>
    /// <exception cref="IOException">A required resource cannot be read for the sites that are down.</exception>
    public async Task CarryAsync(NeedPlan plan, CancellationToken cancellation)
    {
        foreach (var cargo in plan.Queue)
        {
            var found = cargo.Found;
            var (status, failure) = (503, "");
            try
            {
                if (await BringAsync(plan, found, cancellation) is not { } said) continue;
                failure = said;
            }
            catch (CommandException e)
            {
                (status, failure) = (e.Status == 403 ? 403 : 422, e.Message);
            }
            catch (IOException) when (cargo.IsRequired && found.Lacking.Count == 0)
            {
                // No site is known to lack it, but the write would fail for good at an absent one that does.
                throw;
            }
            catch (Exception e) when (e is OperationCanceledException or (IOException and not GroupException))
            {
                failure = e is IOException ? e.Message : "the copy is not finished yet. Retry later";
            }

            if (failure.Length == 0)
            {
                plan.Brought.Add(found);
                if (AwayOf(plan, found).Count == 0 && found.Away.Count > 0) plan.Notes.Add(Unasked(cargo));
                continue;
            }

            failure = $"{cargo.Subject} depends on {found.Need}, which could not be copied: {failure}";
            if (cargo.IsRequired && found.Lacking.Count > 0) plan.Refusal = NeedProblems.Missing(found, failure, status);
            plan.Failures.Add(failure);
            if (plan.Refusal is not null) break;
        }

        plan.Queue.Clear();
    }

    /// <summary>Ends a client's plan. What was brought for refused requests alone is taken back.</summary>
    /// <returns>Warnings about what is left of that.</returns>
    public async Task<List<string>> EndAsync(NeedPlan plan, bool isRefused)
    {
        var warnings = new List<string>();
        await _claims.EndAsync(plan, isRefused ? WithdrawAsync : null);
        return warnings;

        async Task WithdrawAsync(NeedFinding found)
        {
            if (await withdrawal.WithdrawAsync(found, plan.User) is { Length: > 0 } warning) warnings.Add(warning);
        }
    }

    /// <inheritdoc cref="NeedClaims.Keep"/>
    public void Keep(ReplicantKey need) => _claims.Keep(need);

    private async Task<NeedFinding> LookAsync(NeedPlan plan, Need need)
    {
        if (plan.IsOfOperator)
        {
            Keep(need.Key);
        }
        else
        {
            plan.Claimed.Add(need.Key);
            await _claims.JoinAsync(plan, need.Key);
        }

        return await finder.LookAsync(need, plan.User, plan.Sites);
    }

    // Concurrent requests often have the same need, so they take turns. Returns the reason for a failure, empty for success, and null
    // when another request has brought it.
    private async Task<string?> BringAsync(NeedPlan plan, NeedFinding found, CancellationToken cancellation)
    {
        using var turn = await _turns.TakeAsync(found.Need.Key, cancellation);
        var now = turn.HasWaited || (found.Record is null && finder.RecordOf(found.Need.Key) is not null)
            ? await finder.LookAsync(found.Need, plan.User, plan.Sites)
            : found;
        if (now.Lacking.Count + AwayOf(plan, now).Count == 0) return null;
        if (now != found && await WhyNotBroughtAsync(plan, now) is { } reason) return reason.Length > 0 ? reason : now.Advise(_site);
        var how = new Addition
        {
            User = plan.IsOfOperator ? null : plan.User,
            Operator = plan.Operator,
            Away = [.. AwayOf(plan, now)],
            Progress = plan.Progress,
        };
        if (!plan.IsOfOperator) _claims.NoteBrought(now);
        try
        {
            return await additions.AddAsync(now.Key, [.. now.Lacking], how, cancellation);
        }
        finally
        {
            now.Copies = withdrawal.OperationsOf(now);
        }
    }

    private static string Unasked(Cargo cargo) =>
        $"{cargo.Subject} depends on {cargo.Found.Need}, which could not be checked at {NeedFinding.Names(cargo.Found.Away)}";

    // What another site has for itself, the absent ones may have too. Only a new replicant can wait for a site.
    private static List<string> AwayOf(NeedPlan plan, NeedFinding found) =>
        plan.IsOfOperator || found.Record is not null || found.Having.Count > 0 || found.IsHidden ? [] : found.Away;

    private static bool IsOnce(NeedPlan plan, Need need) =>
        plan.IsPlacing && need.Kind is { Placement: not Placement.Each, IsContainer: false };

    // Null when it is brought; empty when the advice says why not.
    private async Task<string?> WhyNotBroughtAsync(NeedPlan plan, NeedFinding found)
    {
        var kind = found.Need.Kind;
        if (found.Shown is not { } shown || found.Lacking.Count + AwayOf(plan, found).Count == 0) return "";
        if (plan.Wanted.Contains(found.Key)) return null;
        if (kind.WhyNeverCopied.Length > 0 || kind.Copy.HoldsData is true || found.IsNameTaken || found.Namesakes.Count > 0) return "";
        if (IsOnce(plan, found.Need)) return "it exists only once";
        var isOfSite = RequestMarks.AnyIn(kind, kind.StaysHere, shown.Body) || kind.Rules.Resources.IsOfControllers(shown.Body);
        if (found.Record is null && isOfSite) return "a controller has written it";
        if (found.Record is null && kind.Rules.Resources.IsDefault(shown.Body))
            return "it is this site's default, and a copy would become the default there";
        if (plan.IsOfOperator) return null;

        // A move runs without its user's credential, and the replica of a site in the group is a matter for a repair.
        if (found.Record is { } record && groups.Find(record.Group) is var group
            && (plan.User.User.Length == 0 || group is not { Traits.MovesByHandover: false } || found.Lacking.Exists(group.Sites.Contains)))
        {
            return "it is a replicant already";
        }

        var user = instance.Operations.Read(plan.User, found.Key, kind.RecordedName);
        var path = found.Key.ItemPath(found.Record?.LocalIds.GetValueOrDefault(_site) ?? found.Key.MetaId);
        return await instance.ChangeRight.CanAskAsync(user, context.Closing)
            && await instance.ChangeRight.FindRefusalAsync(user, path, shown, context.Closing) is not null
                ? "you may not change it"
                : null;
    }
}
