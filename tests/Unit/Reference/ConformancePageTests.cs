namespace Cheops.Tests.Unit.Reference;

/// <summary>The manual shows the table to which the system tests hold the real applications.</summary>
public sealed class ConformancePageTests
{
    private const string Pinned = "tests/System/Everyday/Conformance/pinned.md";

    [Fact]
    public void The_page_has_the_pinned_table() => GeneratedFile.AssertCurrent(
        "conformance.md",
        GeneratedFile.FirstLine("the conformance tests") + Page(File.ReadAllText(Path.Combine(Releases.Repository, Pinned))));

    private static string Page(string table) => $"""
        # What works with everyday applications

        A test sends typical requests to unmodified applications at two sites: a create, a paginated list, a read, a change, an action
        and a deletion. Each site also has resources of its own, so the same numeric id names different resources. After each change,
        the test reads both services directly. With `&`, it also checks that correct replicas raise no alert.

        | result | meaning |
        |---|---|
        | right | Every step did what the scope says |
        | refused | The listed steps got an error, and no site changed. Steps that depend on a refused create are not sent |
        | warned | The listed steps reached only one site, or listed a replicant for each site, and a `Warning` said so |

        {table.Trim()}

        All requests enter at Site1. With `;` and `everywhere`, they use a resource that only Site2 has. Gitea responds with 500 to a
        comment on an issue that it lacks, and `;` does not fail over after such a POST. If a change creates a missing resource, `;`
        creates it at Site1. InfluxDB, and Meilisearch for an index, respond with 2xx to a change of what they lack, so `;` never takes
        one to Site2.

        Meilisearch is used through npm's `meilisearch`, and InfluxDB through `influx`. Some applications get a further step:

        - *taken name* creates, with `&`, a name that Site2 has already. Site2 must keep its own resource.
        - *save* reads all flows and saves them unchanged, as Node-RED's editor does. No site may get another's flows.

        | application | resource | action |
        |---|---|---|
        | OCI registry 2.8 | an image under a tag | |
        | MinIO | an object, by signed requests | a tag |
        | Gitea 1.25 | an issue | a comment |
        | Alertmanager 0.25 | a silence | |
        | PouchDB Server 4.2 | a document | an attachment |
        | Django REST Framework 3.14 | a product | `POST …/sell/` |
        | Radicale 3.1 | an event; with `dav.json` and `&`, in a replicated calendar | `MOVE` |
        | Meilisearch 1.5 | an API key, changed by one of its ids and revoked by the other | |
        | Meilisearch 1.5 | an index | a stop word |
        | InfluxDB 1.6 | a retention policy | a point |
        | Node-RED 5.0 | a flow | |
        | Caddy 2.6 | a route | a field, set by its own path |

        The profiles whose names end in `.json` are examples to start from. The source has them in
        `tests/Applications/everyday/profiles`.

        """;
}
