using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Pages;

/// <summary>A page of several sites' lists as a body. What is there goes out before more is waited for.</summary>
/// <param name="merger">Makes the page.</param>
/// <param name="urlOf">Gives the URL of the page after this one, for its continuation.</param>
internal sealed class MergedBody(ListMerger merger, Func<string, string> urlOf) : BodySource
{
    private const int PieceSize = 32 * 1024;

    private readonly ArrayBufferWriter<byte> _piece = new(PieceSize);
    private Task<bool>? _moving;
    private bool _isComplete;

    /// <summary>Finds the first element, or that there is none, before anything is written.</summary>
    /// <exception cref="IOException">The answers cannot be made one.</exception>
    public async Task BeginAsync() => _moving = Task.FromResult(await merger.MoveNextAsync());

    /// <inheritdoc/>
    public override BodyFraming Framing => BodyFraming.Chunked;

    /// <inheritdoc/>
    public override bool IsComplete => _isComplete;

    /// <inheritdoc/>
    public override bool IsTouched => _piece.WrittenCount > 0 || _isComplete;

    /// <inheritdoc/>
    public override async ValueTask<ReadOnlyMemory<byte>> ReadAsync()
    {
        _piece.ResetWrittenCount();
        while (!_isComplete && _piece.WrittenCount < PieceSize)
        {
            var moving = _moving is null ? merger.MoveNextAsync() : new ValueTask<bool>(_moving);
            _moving = null;
            if (!moving.IsCompleted && _piece.WrittenCount > 0)
            {
                _moving = moving.AsTask();
                break;
            }

            if (await moving)
            {
                merger.Write(_piece);
                continue;
            }

            merger.End(urlOf, _piece);
            _isComplete = true;
        }

        return _piece.WrittenMemory;
    }
}
