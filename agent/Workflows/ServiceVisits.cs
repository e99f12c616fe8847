using System.Collections.Concurrent;

namespace Cheops.Agent.Workflows;

/// <summary>Which requests each local service is carrying out. Safe from any thread.</summary>
internal sealed class ServiceVisits
{
    private readonly ConcurrentDictionary<string, ServiceWork> _services = new();
    private int _underWay;

    /// <summary>Whether any service is carrying out a request of a workflow. Asked for every request.</summary>
    public bool Any => Volatile.Read(ref _underWay) > 0;

    public ServiceWork Of(string service) => _services.GetOrAdd(service, static service => new(service));

    public ServiceVisit Begin(Workflow? workflow, string service)
    {
        var work = Of(service);
        if (workflow is null)
        {
            work.BeginUnscoped();
        }
        else
        {
            work.Begin(workflow);
            Interlocked.Increment(ref _underWay);
        }

        return new ServiceVisit(this, workflow, work);
    }

    public void End(Workflow? workflow, ServiceWork work)
    {
        if (workflow is null) work.EndUnscoped();
        else if (work.End(workflow)) Interlocked.Decrement(ref _underWay);
    }

    /// <summary>Whether a service that works for the workflow has not been seen to pass ids to the called one.</summary>
    public bool MayLearn(Workflow workflow, string called)
    {
        foreach (var (_, work) in _services)
        {
            if (!work.PassesIdsTo(called) && work.Has(workflow)) return true;
        }

        return false;
    }

    /// <summary>The workflows under way for which a service may work by a call that has lost their scope.</summary>
    public Workflow[] MayHaveReached(string service) =>
        [.. _services.SelectMany(one => one.Value.Visitors()).Where(workflow => workflow.MayHaveReached.Contains(service)).Distinct()];
}

/// <summary>A local service carries out a request until this is disposed of, once.</summary>
public readonly struct ServiceVisit : IDisposable
{
    private readonly ServiceVisits _visits;
    private readonly Workflow? _workflow;
    private readonly ServiceWork _work;

    internal ServiceVisit(ServiceVisits visits, Workflow? workflow, ServiceWork work)
    {
        _visits = visits;
        _workflow = workflow;
        _work = work;
    }

    /// <summary>The request is done.</summary>
    public void Dispose() => _visits?.End(_workflow, _work);
}
