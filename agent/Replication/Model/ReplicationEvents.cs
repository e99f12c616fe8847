namespace Cheops.Agent.Replication.Model;

/// <summary>Delivers events to their subscribers at once, on the publisher's thread.</summary>
/// <remarks>A publisher may hold a group's lock. A subscriber must not block, throw or call back into a group.</remarks>
internal sealed class ReplicationEvents
{
    private Action<ReplicationEvent>? _subscribers;

    /// <summary>Subscribes to all events of a type. Subscriptions are made before the protocols start.</summary>
    public void Subscribe<TEvent>(Action<TEvent> subscriber)
        where TEvent : ReplicationEvent =>
        _subscribers += published =>
        {
            if (published is TEvent wanted) subscriber(wanted);
        };

    public void Publish(ReplicationEvent published) => _subscribers?.Invoke(published);
}
