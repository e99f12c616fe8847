using System.Collections.Concurrent;
using Cheops.Tests.System.Harness;
using PuppeteerSharp;

namespace Cheops.Tests.System.Dashboard;

/// <summary>The dashboard in a tab of the browser, with all that it has requested and complained of.</summary>
internal sealed class Tab : IAsyncDisposable
{
    private readonly string _root;
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly ConcurrentQueue<(HttpMethod Method, string Url)> _requests = new();

    private Tab(IPage page, string root)
    {
        (Page, _root) = (page, root);
        page.Request += (_, e) => _requests.Enqueue((e.Request.Method, e.Request.Url));
        page.PageError += (_, e) => _errors.Enqueue(e.Message);
        page.Console += (_, e) =>
        {
            // The browser also logs each failed response of the API, which the page handles.
            if (e.Message.Location?.URL?.Contains("/_cheops/v1/", StringComparison.Ordinal) != true) _errors.Enqueue(e.Message.Text);
        };
    }

    public IPage Page { get; }

    public static async Task<Tab> OpenAsync(IBrowser browser, string root, string view)
    {
        var tab = new Tab(await browser.NewPageAsync(), root);
        await tab.Page.SetViewportAsync(new ViewPortOptions { Width = 1200, Height = 800 });
        await tab.Page.EvaluateExpressionOnNewDocumentAsync(
            "addEventListener('securitypolicyviolation', e => console.error(`violates ${e.violatedDirective}`))");
        await tab.Page.GoToAsync($"{root}#/{view}");
        return tab;
    }

    /// <summary>How often it has requested a route of the API.</summary>
    public int RequestsOf(string route) => _requests.Count(request => request.Url.Contains($"/v1/{route}?", StringComparison.Ordinal));

    public Task GoAsync(string view) => Page.EvaluateFunctionAsync("view => { location.hash = `#/${view}`; }", view);

    /// <summary>The visible text of all that a selector matches, with single spaces.</summary>
    public Task<string> TextAsync(string selector) => Page.EvaluateFunctionAsync<string>(
        @"css => [...document.querySelectorAll(css)].map(e => e.innerText ?? e.textContent).join(' ').replace(/\s+/g, ' ')", selector);

    /// <summary>Waits until what a selector matches has all of these texts.</summary>
    public Task ShowsAsync(string selector, params string[] texts)
    {
        var shown = "";
        return Wait.UntilAsync(
            $"{selector} shows {string.Join(" and ", texts)}",
            async () =>
            {
                shown = await TextAsync(selector);
                return texts.All(text => shown.Contains(text, StringComparison.Ordinal));
            },
            more: () => $"It shows: {shown}\n{string.Join('\n', _errors)}");
    }

    public Task HoldsAsync(string expression) =>
        Wait.UntilAsync(expression, () => Page.EvaluateExpressionAsync<bool>($"Boolean({expression})"));

    /// <summary>Presses Tab until the element with that text or id has the focus, which must be visible.</summary>
    public async Task TabToAsync(string textOrId)
    {
        const string HasFocus = "wanted => [document.activeElement.id, document.activeElement.innerText.trim()].includes(wanted)";
        for (var presses = 0; !await Page.EvaluateFunctionAsync<bool>(HasFocus, textOrId); presses++)
        {
            Assert.True(presses < 40, $"the Tab key does not reach {textOrId}");
            await Page.Keyboard.PressAsync("Tab");
        }

        Assert.Equal("solid", await Page.EvaluateExpressionAsync<string>("getComputedStyle(document.activeElement).outlineStyle"));
    }

    /// <summary>Presses the button of the command that contains a text, and pastes what is on the clipboard then.</summary>
    public async Task<string> CopyAsync(string text)
    {
        var button = $"button[aria-label*='{text}']";
        await (await Page.WaitForSelectorAsync(button)).FocusAsync();
        await Page.Keyboard.PressAsync("Enter");
        await ShowsAsync(button, "Copied");
        await Page.EvaluateExpressionAsync("document.body.appendChild(document.createElement('textarea')).focus()");
        await Page.Keyboard.DownAsync("Control");
        await Page.Keyboard.PressAsync("v");
        await Page.Keyboard.UpAsync("Control");
        return await Page.EvaluateFunctionAsync<string>(
            "() => { const e = document.querySelector('textarea'); e.remove(); return e.value; }");
    }

    /// <summary>Checks that the page was loaded once, had no error, and has only read, from its own agent, with <c>look=0</c>.</summary>
    public void AssertClean()
    {
        Assert.Empty(_errors);
        Assert.Single(_requests, request => request.Url.Split('#')[0] == _root);
        Assert.All(_requests, request =>
        {
            Assert.Equal(HttpMethod.Get, request.Method);
            Assert.StartsWith(_root, request.Url, StringComparison.Ordinal);
            Assert.Matches(@"^(#.*|dashboard/[a-z.]+|_cheops/v1/[a-z/-]+\?look=0(&.*)?)?$", request.Url[_root.Length..]);
        });
    }

    public ValueTask DisposeAsync() => Page.DisposeAsync();
}
