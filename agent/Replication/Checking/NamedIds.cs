using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Collects the ids of replicas that a write has in its path or its body, without holding the body up.</summary>
/// <remarks>The body is sent beside the wait for the response, so both may use this at once. The hints bound the ids.</remarks>
internal sealed class NamedIds
{
    /// <summary>Most bytes that are searched of a POST that is no text, such as an upload.</summary>
    private const int UploadSearchedMax = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<string, bool> _ids = [];
    private readonly PathHints _hints;
    private readonly string _service;
    private BodyWords? _words;
    private long _left;

    public NamedIds(PathHints hints, in PlannedRequest request)
    {
        (_hints, _service, _left) = (hints, request.Service, SearchedSizeOf(request.Exchange.Request));
        InPath = [.. Encoding.ASCII.GetString(request.Exchange.Path).Split('/').Reverse().Select(Uri.UnescapeDataString)];
        InPath.ForEach(Add);
        foreach (var named in ValueReader.InQuery(Encoding.ASCII.GetString(TargetParts.QueryOf(request.Exchange.Target))))
        {
            if (!IdShape.IsCounted(named.Value)) Add(named.Value);
        }
    }

    /// <summary>The segments of the path, the last one first.</summary>
    public List<string> InPath { get; }

    /// <summary>The request with a body that is searched as it is sent.</summary>
    public PlannedRequest Watch(in PlannedRequest request)
    {
        if (_left == 0) return request;
        var edit = request.Edit;
        _words = new(AddWord);
        return request with { Edit = body => new WatchedBody(edit?.Invoke(body) ?? body, Search) };
    }

    /// <summary>The ids so far, those of the path first.</summary>
    public List<string> All()
    {
        lock (_gate)
        {
            _words?.EndWord();
            return [.. _ids.Keys];
        }
    }

    // A PUT of anything but JSON stores its body at its own path. curl declares any body as a form.
    private static long SearchedSizeOf(RequestHead head)
    {
        var type = head.TryGet(KnownField.ContentType, out var field) ? head.Value(field) : default;
        if (head.Framing == BodyFraming.None) return 0;
        if (type.IndexOf("json"u8) >= 0 || type.IndexOf("urlencoded"u8) >= 0) return long.MaxValue;
        if (head.Method != HttpMethod.Post) return 0;
        var isText = type.IsEmpty || type.StartsWith("text/"u8) || type.IndexOf("xml"u8) >= 0;
        return isText ? long.MaxValue : UploadSearchedMax;
    }

    private void Search(ReadOnlyMemory<byte> piece)
    {
        lock (_gate)
        {
            var searched = piece.Span[..(int)Math.Min(piece.Length, _left)];
            _left -= searched.Length;
            _words!.Add(searched);
        }
    }

    // An id may end a path, such as an object's key.
    private void AddWord(string word)
    {
        Add(word);
        if (word.LastIndexOf('/') is >= 0 and var slash) Add(word[(slash + 1)..]);
    }

    private void Add(string id)
    {
        if (id.Length > 0 && _hints.MayHaveId(_service, id)) _ids[id] = true;
    }
}
