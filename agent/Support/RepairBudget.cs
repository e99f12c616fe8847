namespace Cheops.Agent.Support;

/// <summary>Counts the automatic repairs of resources. Something that undoes each repair needs a person.</summary>
/// <param name="countedMax">Most resources whose repairs are counted.</param>
/// <param name="time">The clock.</param>
internal sealed class RepairBudget(int countedMax, TimeProvider time)
{
    /// <summary>Most repairs of one resource, until a day has passed without one.</summary>
    public const int RepairsMax = 3;

    private readonly ExpiringMap<string, int> _repairs = new(countedMax, TimeSpan.FromDays(1), time);

    public bool IsSpent(string resource) => _repairs.Find(resource) >= RepairsMax;

    public void Spend(string resource) => _repairs.Set(resource, _repairs.Find(resource) + 1);
}
