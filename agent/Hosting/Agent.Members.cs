using Cheops.Agent.Membership;
using Cheops.Agent.Mesh;
using Microsoft.Extensions.Logging;

namespace Cheops.Agent.Hosting;

public sealed partial class Agent
{
    // Settings and invitations change the mesh, one at a time.
    private readonly SemaphoreSlim _meshTurn = new(1, 1);
    private readonly CancellationTokenSource _ending = new();
    private Task _joining = Task.CompletedTask;

    private Members MakeMembers()
    {
        var members = new Members(new MembersParts
        {
            Site = _settings.Site,
            Data = _context.Data,
            Mesh = _mesh.Node,
            Listen = before => SiteMesh.MembersListen(_settings, before),
            Named = () => [.. _settings.Mesh.Peers.Select(peer => peer.Site)],
            IsUnproven = _named.IsUnproven,
            EndUnproven = () => ChangeMeshAsync(EndUnprovenAsync),
            Listed = () => _settings.Mesh.Listed,
            AllLinked = _settings.Mesh.AllLinked,
            Apply = options => ChangeMeshAsync(() => ApplyMembersAsync(options)),
            Know = sites => _named.Show(_mesh.Node, sites),
            Missing = () => SiteMesh.Missing(_settings, Programs.SearchPath),
            Port = () => _mesh.MembersPort,
            Measure = Distance.ToAsync,
            Deadlines = _deadlines,
            Time = _context.Time,
            Warn = Warn,
            Tell = line => MembersChanged(_log, line),
        })
        {
            LeaveGroups = () => _replication.Opened?.Remover.LeaveAsync() ?? Task.FromResult(""),
        };
        _mesh.NewcomerHandler = members.AnswerNewcomerAsync;
        _mesh.Node.BarOf = members.BarOf;
        return members;
    }

    private ValueTask<LinkIdentity> IdentityForAsync(string site, bool calls) =>
        _named.Takes(site) ? new(LinkIdentity.Of(_mesh.Tls, MeshTls.NameOf(site, bulk: false))) : _members.Identities.OfAsync(site, calls);

    private Task EndUnprovenAsync() =>
        _named.ChooseAsync(_settings, _members.State, _mesh.Node, peers => peers.SequenceEqual(_named.Taken) ? Task.CompletedTask : _mesh.ReloadAsync(peers));

    private async Task ApplyMembersAsync(MeshOptions? members)
    {
        if (_replication.Opened is null && members is { Peers.IsEmpty: false })
        {
            await _replication.OpenAsync();
            _handler.Current = MakeHandler();
        }

        await _mesh.SetMembersAsync(members is null ? null : members with { NatsServer = _settings.Mesh.NatsServer });
    }

    private async Task ChangeMeshAsync(Func<Task> change)
    {
        await _meshTurn.WaitAsync();
        try
        {
            await change();
        }
        finally
        {
            _meshTurn.Release();
        }
    }

    [LoggerMessage(EventId = 30, EventName = "MembersChanged", Level = LogLevel.Information, Message = "{Detail}")]
    private static partial void MembersChanged(ILogger log, string detail);
}
