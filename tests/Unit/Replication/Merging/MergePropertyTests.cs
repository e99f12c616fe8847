using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>Random edits of nested documents, in which any value may become one of another type.</summary>
public sealed class MergePropertyTests : MergingSites
{
    private int _values;

    [Fact]
    public void The_difference_of_two_documents_turns_one_into_the_other()
    {
        foreach (var seed in TestSeed.All())
        {
            var (chance, before) = (new Random(seed), new JsonObject());
            for (var round = 0; round < 3_000; round++)
            {
                var after = Edited(Edited(before, chance), chance);
                var made = DocumentEditor.With(before, FieldsOf(after).Since(FieldsOf(before)));
                Assert.True(JsonNode.DeepEquals(made, after), $"{Show(before, after, made)}\n{TestSeed.Advice(seed)}");
                before = after;
            }
        }
    }

    [Fact]
    public async Task Replicas_become_equal_and_each_sites_last_values_show_or_are_conflicts()
    {
        foreach (var seed in TestSeed.All())
        {
            var chance = new Random(seed);
            var histories = Enumerable.Range(0, 60).ToDictionary(at => $"/v1/things/n{seed}x{at}", _ => new List<string>());
            var unreplaced = histories.Keys.ToDictionary(path => path, _ => new HashSet<string>());
            for (var round = 0; round < 5; round++)
            {
                Cut();
                for (var left = 2 * histories.Count; left > 0; left--)
                {
                    var (site, path) = (chance.Next(1, 4), histories.Keys.ElementAt(chance.Next(histories.Count)));
                    var before = Stores[$"Site{site}"].Documents.GetValueOrDefault(path) ?? new() { ["k"] = 0 };
                    var after = Edited(before, chance);
                    unreplaced[path].ExceptWith(TextsIn(before).Except(TextsIn(after)));
                    unreplaced[path].UnionWith(TextsIn(after).Except(TextsIn(before)));
                    histories[path].Add($"{round} Site{site} {before.ToJsonString()} -> {after.ToJsonString()}");
                    await SendAsync(site, "PUT", after.ToJsonString(), path);
                }

                var away = $"Site{chance.Next(round == 4 ? 4 : 1, 5)}";
                foreach (var history in histories.Values.Where(one => one.Count > 0)) history[^1] += $" (linked without {away})";
                await LinkAsync((one, other) => one == other || (one != away && other != away));
            }

            var (conflicts, faults) = (await ConflictsAsync("Site1"), new List<string>());
            var lost = string.Concat(conflicts.Select(one => one!["lost"]!["value"]));
            foreach (var (path, history) in histories.Where(one => one.Value.Count > 0))
            {
                var replicas = Names.Select(name => Stores[name].Documents[path]).ToArray();

                // As in every comparison, a field that is absent equals one that is null or empty.
                var first = FieldsOf(replicas[0]);
                var differing = replicas.SelectMany(one => FieldsOf(one).Since(first))
                    .Where(field => field.Kind != FieldKind.Empty && !first.Shows(field)).Select(field => field.Path);
                var wrong = differing.Concat(unreplaced[path].Except(TextsIn(replicas[0])).Except(lost.Split('"'))).ToList();
                if (wrong.Count > 0) faults.Add($"{string.Join(' ', wrong)}\n{string.Join('\n', history)}\n{Show(replicas)}\n");
            }

            var shortest = string.Concat(faults.OrderBy(fault => fault.Length).Take(2));
            Assert.True(faults.Count == 0, $"{faults.Count} differ or have lost a value:\n{shortest}{TestSeed.Advice(seed)}");

            foreach (var name in Names)
            {
                var (ours, theirs) = (TextsOf(conflicts), TextsOf(await ConflictsAsync(name)));
                var apart = ours.Except(theirs).Concat(theirs.Except(ours)).SelectMany(conflict =>
                    histories.First(one => conflict.Contains($"{one.Key}\"", StringComparison.Ordinal)).Value.Prepend(conflict));
                Assert.True(ours.SequenceEqual(theirs), $"{name} lists others: {string.Join('\n', apart)}\n{TestSeed.Advice(seed)}");
            }
        }
    }

    [Fact]
    public async Task A_damaged_transfer_is_refused_or_leaves_records_that_can_be_merged()
    {
        await CutWithAsync("{'stock':1,'l':[{'name':'x','v':1}]}");
        await SendAsync(1, "PATCH", "{'l':[]}");
        await SendAsync(1, "POST", path: $"{Item}/sell");
        var bytes = Transfer.Encode(Sites["Site1"].Replication!.Merging.All[0].Store, VersionVector.Empty, null, out _);
        Assert.NotEmpty(Transfer.Decode(bytes)!.Items);
        for (var at = 0; at < bytes.Length; at++)
        {
            Assert.Null(Transfer.Decode(bytes[..at]));
            var damaged = bytes.ToArray();
            damaged[at] ^= (byte)(1 << (at % 8));
            foreach (var item in Transfer.Decode(damaged)?.Items ?? [])
            {
                var record = new MergeRecord(item.Key);
                record.Apply(item);
                RecordPruning.Prune(record, [.. Names]);
                Assert.All(Conflict.In(record), conflict => Assert.NotEmpty(conflict.Summary));
            }
        }
    }

    private static FieldSet FieldsOf(JsonObject document) => new(document, ["name"]);

    private static List<string> TextsOf(JsonArray conflicts) => [.. conflicts.Select(one => one!.ToJsonString())];

    private static string Show(params JsonObject[] documents) => string.Join('\n', documents.Select(one => one.ToJsonString()));

    private static IEnumerable<string> TextsIn(JsonNode node) => node.ToJsonString().Split('"').Where(text => text.StartsWith('v'));

    private JsonObject Edited(JsonObject document, Random chance)
    {
        var edited = document.DeepClone().AsObject();
        Edit(edited, chance, depth: 0);
        return edited;
    }

    private void Edit(JsonObject holder, Random chance, int depth)
    {
        var (name, descends) = (chance.Next(2) == 0 ? "a" : "b/~", chance.Next(5) > 0);
        if (descends && holder[name] is JsonObject inner)
        {
            Edit(inner, chance, depth + 1);
        }
        else if (descends && holder[name] is JsonArray list and ([] or [JsonObject, ..]))
        {
            var key = $"e{chance.Next(3)}";
            if (list.FirstOrDefault(one => one!["name"]!.ToString() == key) is not { } element)
                list.Insert(chance.Next(list.Count + 1), new JsonObject { ["name"] = key, ["a"] = $"v{++_values}" });
            else if (chance.Next(3) == 0) list.Remove(element);
            else Edit(element.AsObject(), chance, depth + 1);
        }
        else if (chance.Next(5) > 0 || !holder.Remove(name))
        {
            string[] shapes = ["#", "#", "null", "[#]", "{}", "[]", "{'a':#}", "{'a':#}", "[{'name':'e0','a':#}]", "[{'name':'e1'}]"];
            var shape = shapes[chance.Next(depth < 2 ? shapes.Length : 4)];
            holder[name] = JsonNode.Parse(shape.Replace("#", $"'v{++_values}'", StringComparison.Ordinal).Replace('\'', '"'));
        }
    }
}
