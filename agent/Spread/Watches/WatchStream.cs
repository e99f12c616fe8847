using System.Buffers;
using System.Threading.Channels;
using Cheops.Agent.Interception;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Watches;

/// <summary>News as the client sees them.</summary>
/// <param name="Sites">What a change is to tell of its sites; null when it is not to be shown, since another site shows it.</param>
internal sealed record SeenNews(SiteNews News, string? Sites)
{
    /// <summary>What the client is told after it; null for nothing.</summary>
    public SeenNews? Then { get; init; }
}

/// <summary>Says how a client sees news.</summary>
internal delegate ValueTask<SeenNews> SeeNewsAsync(SiteNews news);

/// <summary>
/// What several sites tell, as the body of one answer. One piece of news waits for the client and one at each site: who reads slowly holds
/// the sites' answers back, and costs no memory.
/// </summary>
/// <param name="merger">Makes one stream of the news.</param>
/// <param name="see">Says how the client sees them.</param>
internal sealed class WatchStream(WatchMerger merger, SeeNewsAsync see, Deadlines deadlines) : BodySource, IForClient, IDisposable
{
    private const int PieceSize = 32 * 1024;

    private readonly Channel<SiteNews> _news = System.Threading.Channels.Channel.CreateBounded<SiteNews>(1);
    private readonly CancellationTokenSource _ending = new();
    private readonly ArrayBufferWriter<byte> _piece = new(1024);
    private bool _isComplete;

    /// <inheritdoc/>
    public override BodyFraming Framing => BodyFraming.Chunked;

    /// <inheritdoc/>
    public override bool IsComplete => _isComplete;

    /// <inheritdoc/>
    public override bool IsTouched => true;

    /// <summary>Is cancelled when nothing more is told.</summary>
    public CancellationToken Ending => _ending.Token;

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        _piece.ResetWrittenCount();
        while (_piece.WrittenCount == 0 && !merger.IsOver && await _news.Reader.WaitToReadAsync())
        {
            while (_piece.WrittenCount < PieceSize && !merger.IsOver && _news.Reader.TryRead(out var news))
            {
                for (var seen = await see(news); seen is not null; seen = seen.Then) merger.Take(seen.News, seen.Sites, _piece);
            }
        }

        _isComplete = _piece.WrittenCount == 0;
        return _piece.WrittenMemory;
    }

    /// <summary>Responds to a client with the stream until it goes away or its time is over.</summary>
    /// <param name="timeMaxMs">Its time; null for as long as it stays.</param>
    /// <param name="follow">Begins to tell what there is; each task ends with the stream.</param>
    public async Task RespondAsync(Exchange exchange, int? timeMaxMs, Func<Task[]> follow)
    {
        using var time = exchange.Deadlines.Register(End);
        if (timeMaxMs is { } ms) time.Arm(ms);
        exchange.Attach(this);
        var following = follow();
        try
        {
            var headers = new FieldLines().Add("Content-Type"u8, AcceptedTypes.Json).Add("Cache-Control"u8, "no-cache, private");
            await ReadResponder.StreamAsync(exchange, headers, this);
        }
        finally
        {
            exchange.Detach(this);
            End();
            await Task.WhenAll(following);
        }
    }

    /// <summary>Ends the stream when something has come to pass, which is looked at now and then.</summary>
    public async Task EndWhenAsync(Func<bool> isOver, int pauseMs = Bounds.WatchPauseMaxMs)
    {
        try
        {
            while (!isOver()) await PauseAsync(pauseMs);
            End();
        }
        catch (OperationCanceledException)
        {
            // It is over already.
        }
    }

    /// <summary>Tells something; completes when there is room for it.</summary>
    /// <exception cref="OperationCanceledException">Nothing more is told.</exception>
    public async ValueTask TellAsync(SiteNews news)
    {
        if (!await _news.Writer.WaitToWriteAsync(_ending.Token)) throw new OperationCanceledException(_ending.Token);
        while (!_news.Writer.TryWrite(news))
        {
            if (!await _news.Writer.WaitToWriteAsync(_ending.Token)) throw new OperationCanceledException(_ending.Token);
        }
    }

    /// <summary>Waits.</summary>
    /// <exception cref="OperationCanceledException">Nothing more is told.</exception>
    public async Task PauseAsync(int ms)
    {
        var passed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var time = deadlines.Register(() => passed.TrySetResult());
        time.Arm(ms);
        await passed.Task.OrCancelled(_ending.Token);
    }

    /// <summary>Ends the stream in an orderly way, after what was told already. From any thread.</summary>
    public void End()
    {
        _news.Writer.TryComplete();
        try
        {
            _ending.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // A time-out may pass just when all is over.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _ending.Dispose();
}
