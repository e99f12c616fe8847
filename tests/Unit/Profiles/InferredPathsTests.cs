using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles.Inference;

namespace Cheops.Tests.Unit.Profiles;

/// <summary>Documents whose items are not simply the collection's path and an <c>id</c>.</summary>
public sealed class InferredPathsTests
{
    private const string Library = """
        swagger: '2.0'
        basePath: /v1/
        paths:
          /member: { get: { responses: { 200: &member { schema: { $ref: '#/definitions/Member' } } } } }
          /members/{membername}: { get: { responses: { 200: *member } } }
          /member/shelves:
            post: &newShelf
              parameters: [{ in: body, name: body, schema: { required: [name], properties: { name: { type: string } } } }]
              responses: { 201: &shelf { schema: { $ref: '#/definitions/Shelf' } } }
          /clubs/{club}/shelves: { post: *newShelf }
          /drafts/shelves: { post: *newShelf }
          /shelves/{owner}/{shelf}:
            parameters: [{ in: path, name: shelf, type: string, description: name of the shelf }]
            get: { responses: { 200: *shelf } }
            delete: {}
          /shelves/{owner}/{shelf}/loans: { post: { responses: { 201: &loan { schema: { $ref: '#/definitions/Loan' } } } } }
          /shelves/{owner}/{shelf}/loans/{index}: { get: { responses: { 200: *loan } } }
          /shelves/{owner}/{shelf}/loans/{index}.{format}: { get: {} }
          /shelves/{owner}/{shelf}/loans/{index}/extend: { post: {} }
          /shelves/{owner}/{shelf}/loans/{index}/marks: { post: { responses: { 200: { schema: { type: array, items: {} } } } } }
          /shelves/{owner}/{shelf}/loans/{index}/marks/{id}: { delete: { parameters: [{ in: path, name: id, type: integer }] } }
          /shelves/{owner}/{shelf}/loans/{index}/notes: { post: { responses: { 201: &note { schema: { $ref: '#/definitions/Note' } } } } }
          /shelves/{owner}/{shelf}/loans/{index}/notes/{id}:
            delete: { deprecated: true, parameters: [{ in: path, name: id, type: integer }] }
          /shelves/{owner}/{shelf}/loans/notes/{id}: { get: { responses: { 200: *note } }, delete: {} }
          /shelves/{owner}/{shelf}/loans/notes/{id}/scans: { post: {} }
          /shelves/{owner}/{shelf}/loans/notes/{id}/scans/{scan-id}: { get: {} }
          /holds:
            post:
              parameters: [{ in: body, name: hold, schema: { properties: { id: {} } } }]
              responses: { 200: { schema: { properties: { holdID: {} } } }, 404: {} }
          /hold/{holdID}:
            parameters: [{ in: path, name: holdID, type: string, format: uuid }]
            get: { responses: { 200: { schema: { properties: { id: { type: string } } } } } }
          /books/: { post: { responses: { 201: { schema: { properties: { id: { type: integer }, isbn: { type: string } } } } } } }
          /books/{isbn}/: { get: {} }
          /books/{isbn}/lend/: { post: {} }
          /books/{isbn}/files/: { get: {} }
          /books/{isbn}/files/{filepath}: { put: {} }
          /rules: { post: { responses: { 201: { schema: { properties: { id: { type: integer }, rule_name: {}, file_name: {} } } } } } }
          /rules/{name}: { get: {} }
        definitions:
          Member: { properties: { id: { type: integer }, login: { type: string, x-go-name: MemberName } } }
          Shelf: { properties: { id: { type: integer }, name: { type: string }, owner: { $ref: '#/definitions/Member' } } }
          Loan: { properties: { id: { type: integer }, number: { type: integer } } }
          Note: { properties: { id: { type: integer } } }
        """;

    private const string Loans = "/v1/shelves/{owner}/{shelf}/loans";

    private static JsonObject Infer(string document, out string[] leftOut)
    {
        var profile = ProfileInference.Infer(KnownApplications.Catalog, Encoding.UTF8.GetBytes(document), "x", "x", out var left);
        leftOut = [.. left];
        return JsonNode.Parse(profile)!["services"]!["x"]!["resources"]!.AsObject();
    }

    [Theory]
    [InlineData("holds", "item", "/v1/hold/{id}")]
    [InlineData("holds", "id", "id")]
    [InlineData("holds", "newId", "holdID")]
    [InlineData("holds", "idShape", "uuid")]
    [InlineData("holds", "about", "{item:/v1/hold/{id}}")]
    [InlineData("books", "collection", "/v1/books/")]
    [InlineData("books", "item", "/v1/books/{id}/")]
    [InlineData("books", "id", "isbn")]
    [InlineData("books", "actions", "{/files:operation,/lend:operation}")]
    [InlineData("shelves", "collection", "/v1/member/shelves")]
    [InlineData("shelves", "alsoAt", "[/v1/clubs/{owner}/shelves]")]
    [InlineData("shelves", "item", "/v1/shelves/{owner}/{id}")]
    [InlineData("shelves", "variables", "{owner:{read:/v1/member,field:login}}")]
    [InlineData("shelves", "id", "name")]
    [InlineData("shelves", "idChosenBy", "client")]
    [InlineData("loans", "id", "number")]
    [InlineData("loans", "belongsTo", "parent")]
    [InlineData("loans", "actions", "{/extend:operation,/marks:local,/notes:local}")]
    [InlineData("notes", "collection", Loans + "/{index}/notes")]
    [InlineData("notes", "item", Loans + "/notes/{id}")]
    [InlineData("scans", "item", Loans + "/notes/{parent}/scans/{id}")]
    [InlineData("rules", "id", null)]
    public void It_says_what_the_document_says(string kind, string member, string? expected) =>
        Assert.Equal(expected, Infer(Library, out _)[kind]![member]?.ToJsonString().Replace("\"", "", StringComparison.Ordinal));

    [Fact]
    public void What_the_document_does_not_say_is_told()
    {
        var kinds = Infer(Library, out var leftOut);
        Assert.Equal(
            ["/member", "/members/{membername}", "/drafts/shelves", Loans[3..] + "/{index}.{format}", "/books/{isbn}/files/{filepath}"],
            leftOut);
        string[] names = ["books", "holds", "loans", "notes", "rules", "scans", "shelves"];
        Assert.Equal(names, kinds.Select(kind => kind.Key).Order(StringComparer.Ordinal));
        Assert.Contains("name it in 'id'", (string)kinds["rules"]!["description"]!, StringComparison.Ordinal);
    }

    [Fact]
    public void A_base_path_that_is_a_template_is_refused()
    {
        var document = Library.Replace("basePath: /v1/", "basePath: '{{.SubUrl}}/v1'", StringComparison.Ordinal);
        Assert.Contains("is a template", Assert.Throws<FormatException>(() => Infer(document, out _)).Message, StringComparison.Ordinal);
    }
}
