using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Tests.Unit.Profiles;

namespace Cheops.Tests.Unit.Replication;

public sealed class DecodedOperationTests
{
    private const string Profile = """
        { "profile": "p", "services": {
          "shop": { "resources": {
            "things": {
              "collection": "/things", "id": "id", "references": { "shelf": { "resource": "shelves", "dependency": "reliance" } } },
            "shelves": { "collection": "/shelves" } } },
          "post": { "resources": { "letters": { "collection": "/things" } } } } }
        """;

    private readonly ProfileSet _profiles = ProfileLoader.Combine([ProfileReaderTests.Read(Profile)], out _);
    private readonly DecodedOperation _change;

    public DecodedOperationTests() => _change = new(
        new Operation
        {
            Id = new(1),
            Kind = OperationKind.Update,
            Origin = "Site1",
            Replicant = new("shop", "/things", "a"),
            Resource = "things",
            Method = "PATCH",
            Target = "/things/a/label?fresh=1",
            Headers = "Host: shop\r\nContent-Type: Application/JSON; charset=utf-8\r\nSudo: ann\r\n"u8.ToArray(),
        }.WithBody("""{"id":"a","shelf":"top"}"""u8.ToArray()),
        _profiles);

    [Fact]
    public void Its_target_headers_and_fields_are_read_by_its_profile()
    {
        Assert.Equal(("/things/a/label", "?fresh=1", PathKind.Action), (_change.Path, _change.Query, _change.Match.Kind));
        Assert.Equal(("application/json", "Sudo: ann\r\n"), (_change.MediaType(), Encoding.ASCII.GetString(_change.DecodedHeaders.Acting)));
        Assert.Equal("top", Assert.Single(_change.References.Declared).Id);
        Assert.Equal("things", _change.KindOfBody?.Name);
    }

    [Fact]
    public void A_copy_shares_the_parts_whose_source_it_leaves_alone()
    {
        var paths = _profiles.For("shop").Paths;
        var (copy, references, before) = (_change with { Id = new(2) }, _change.References, paths.MatchCount);

        Assert.Equal("a", Encoding.ASCII.GetString(_change.Match.Id));
        Assert.Equal("/label", Encoding.ASCII.GetString(copy.WithHeader("Accept", "*/*").Match.Action));

        Assert.Equal(1, paths.MatchCount - before);
        Assert.Same(_change.DecodedHeaders, copy.DecodedHeaders);
        Assert.Same(references, _change.WithHeader("Accept", "*/*").References);
    }

    [Fact]
    public void A_copy_computes_anew_what_it_has_changed()
    {
        Its_target_headers_and_fields_are_read_by_its_profile();

        Assert.Equal("shelves", (_change with { Target = "/shelves/top" }).Match.Resource?.Name);
        Assert.Equal("letters", (_change with { Replicant = new("post", "/things", "a") }).Match.Resource?.Name);
        Assert.False(_change.WithHeader("Content-Type", "text/plain").IsJson());
        var other = _change.WithBody("""{"id":"b","shelf":"low"}"""u8.ToArray());
        Assert.Equal("low", Assert.Single(other.References.Declared).Id);
        Assert.Null(other.KindOfBody);

        Its_target_headers_and_fields_are_read_by_its_profile();
    }

    [Fact]
    public void A_fallback_holds_for_copies_and_ends_where_the_operation_is_decoded_again()
    {
        var allowed = _change.WithFallback(new(MayUseSiteCredential: true, static () => Task.FromResult<IReadOnlyList<Operation>>([])));

        Assert.NotNull((allowed.WithBody(default) with { Method = "GET" }).Options.Fallback);
        Assert.Null(_change.Options.Fallback);
        Assert.Null(new DecodedOperation(allowed, _profiles).Options.Fallback);
    }

    [Fact]
    public void A_record_keeps_nothing_but_the_recorded_operation()
    {
        var change = new Change { Kind = ChangeKind.Values, Id = _change.Id, Author = new("", "Site1", 0), Request = _change };

        Assert.All([change.Request, new Intent(_change, null).Request], kept =>
        {
            Assert.IsType<Operation>(kept);
            Assert.Equal(new ProposedEntry(_change).Encode().ToArray(), new ProposedEntry(kept).Encode().ToArray());
        });
    }
}
