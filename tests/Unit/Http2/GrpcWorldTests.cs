using Cheops.Proto.Http;

namespace Cheops.Tests.Unit.Http2;

/// <summary>Many calls at once from a seed, while services refuse, fail and crash, and clients cancel.</summary>
[InSimulatedTime]
public sealed class GrpcWorldTests : GrpcSites
{
    private static readonly string[] Scopes = ["", "Site2", Both, "Site2 ; Site1", "fastest(Site1, Site2)"];
    private static readonly GrpcCode[] Errors = [GrpcCode.NotFound, GrpcCode.AlreadyExists, GrpcCode.Aborted];

    private sealed class Story(string id, GrpcEnd client)
    {
        public string Id => id;

        public GrpcEnd Client => client;

        public string Said { get; set; } = "tea";

        public bool IsOpen { get; set; } = true;

        public bool IsCancelled { get; set; }

        public Task Writing { get; set; } = Task.CompletedTask;
    }

    private sealed class Work
    {
        public string Said { get; set; } = "";

        public bool IsOver { get; set; }

        public bool HasChangedNothing { get; set; }

        public Task Writing { get; set; } = Task.CompletedTask;
    }

    private readonly List<Story> _stories = [];
    private readonly Dictionary<GrpcEnd, Work> _works = [];

    public static TheoryData<int> Worlds => [.. Enumerable.Range(0, 40)];

    [Theory, MemberData(nameof(Worlds))]
    public async Task No_write_is_executed_twice_no_message_is_changed_and_every_call_ends(int world)
    {
        var chance = new Random(SimulatedTime.Seed + world);
        for (var step = 0; step < 250; step++)
        {
            foreach (var served in First.Calls.Concat(Second.Calls)) _works.TryAdd(served, new());
            var kind = chance.Next(100);
            if (kind < 15) _stories.Add(new($"{step}", await CallAsync("Pay", Scopes[chance.Next(5)], $"id: {step}\r\n", ends: false)));
            else if (kind < 50) ActAsClient(chance);
            else if (kind < 95) ActAsService(chance);
            else if (kind < 97) (chance.Next(2) == 0 ? First : Second).Crash(staysDown: chance.Next(3) == 0);
            else await PassAsync(chance.Next(300));
            if (chance.Next(2) == 0) await SimulatedTime.IdleAsync();
        }

        await FinishAsync();
        foreach (var story in _stories) Judge(story, [.. _works.Where(one => one.Key.HasHead && one.Key["id"] == story.Id)]);
        Assert.True(Client.Session.IsIdle);
    }

    private static string Message(Random chance) => new((char)chance.Next('a', 'z'), chance.Next(8) == 0 ? 90_000 : chance.Next(1, 20));

    private void ActAsClient(Random chance)
    {
        if (_stories.FindAll(one => one is { IsOpen: true, Writing.IsCompleted: true }) is not [_, ..] open) return;
        var (story, kind, message) = (open[chance.Next(open.Count)], chance.Next(10), Message(chance));
        if (kind == 0) story.Client.Reset();
        else story.Writing = kind < 5 ? story.Client.EndRequestAsync() : story.Client.SayAsync(message);
        (story.IsCancelled, story.IsOpen, story.Said) = (kind == 0, kind >= 5, story.Said + (kind >= 5 ? message : ""));
    }

    private void ActAsService(Random chance)
    {
        if (_works.Where(one => one.Value is { IsOver: false, Writing.IsCompleted: true }).ToList() is not [_, ..] open) return;
        var ((served, work), kind, error) = (open[chance.Next(open.Count)], chance.Next(10), Errors[chance.Next(Errors.Length)]);
        if (kind < 4)
        {
            var message = Message(chance);
            (work.Said, work.Writing) = (work.Said + message, served.SayAsync(message));
            return;
        }

        var isRefused = kind == 4 && work.Said.Length == 0;
        (work.IsOver, work.HasChangedNothing) = (true, isRefused || (kind > 6 && work.Said.Length == 0 && error != GrpcCode.Aborted));
        if (isRefused) served.Refuse();
        else if (kind == 4) served.Reset();
        else work.Writing = served.EndAsync(kind > 6 ? error : GrpcCode.Ok);
    }

    private async Task FinishAsync()
    {
        for (var round = 0; round < 3; round++)
        {
            await PassAsync(300);
            foreach (var served in First.Calls.Concat(Second.Calls)) _works.TryAdd(served, new());
            foreach (var (served, work) in _works.Where(one => one.Value is { IsOver: false, Writing.IsCompleted: true }))
                (work.IsOver, work.Writing) = (true, served.EndAsync(GrpcCode.Ok));
        }

        await PassAsync(300);
    }

    private static void Judge(Story story, KeyValuePair<GrpcEnd, Work>[] tries)
    {
        var executed = tries.Where(one => !one.Value.HasChangedNothing).ToArray();
        Assert.True(executed.Length <= 1, $"call {story.Id} was executed twice");
        foreach (var (served, _) in tries) Assert.Equal(served.IsEnded ? story.Said : story.Said[..served.Data.Length], served.Data);
        Assert.True(story.IsCancelled || story.Client.Code is not null, $"call {story.Id} has no status");
        if (story.Client.Code == GrpcCode.Unavailable) Assert.Empty(executed);
        var said = executed is [var only] ? only.Value.Said : "";
        Assert.Equal(story.Client.Code == GrpcCode.Ok ? said : said[..story.Client.Data.Length], story.Client.Data);
        if (story.Client.Code == GrpcCode.Ok) Assert.Single(executed);
    }
}
