// @ts-check
// The page: navigation, the status line, and the view that the address names.
import { render } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { api, RESUMING, usePoll } from "./api.js";
import { Attention, troublesOf } from "./attention.js";
import { count, link } from "./format.js";
import { Overview } from "./overview.js";
import { html } from "./parts.js";
import { OneReplicant, Replicants } from "./replicants.js";
import { Scope } from "./scope.js";

// Bookmarks may have a view's former name.
const VIEWS = [
  { name: "", title: "Overview", component: Overview },
  { name: "replicants", formerName: "resources", title: "Replicants", component: Replicants },
  { name: "replicant", formerName: "resource", title: "Replicant", component: OneReplicant, under: "replicants" },
  { name: "attention", title: "Needs attention", component: Attention },
  { name: "scope", title: "Scope", component: Scope },
];

/** @param {number} visit counts the changes of the address, so that each starts its view anew */
function routeOf(visit) {
  const [, name, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { visit, view: VIEWS.find(view => [view.name, view.formerName].includes(name)) ?? VIEWS[0], query: new URLSearchParams(query) };
}

/** @param {Status} status */
const toneOf = status => (status.ok ? "good" : status.alerts.some(alert => alert.severity === "critical") ? "bad" : "warn");

/**
 * @param {Polled<Status>} polled
 * @returns {[tone: string, line: string, more?: string]}
 */
function statusLine({ data, error, at }) {
  if (error && error !== RESUMING) {
    const since = at ? `The page shows the state of ${new Date(at).toLocaleTimeString()} and` : "The page";
    return ["bad", `The agent${data ? ` of ${data.site}` : ""} does not respond: ${error}.`, `${since} keeps retrying.`];
  }

  return data && !error ? [toneOf(data), data.summary] : ["idle", "Waiting for the agent…"];
}

/** @param {{children: import("preact").ComponentChildren}} props */
function Guarded({ children }) {
  const [error] = useErrorBoundary(error => console.error(error));
  return error ? html`<p class="notice bad">This view cannot be shown: ${String(error)}. Reload the page.</p>` : children;
}

function App() {
  const [{ visit, view, query }, setRoute] = useState(routeOf(0));
  const main = useRef(/** @type {HTMLElement | null} */ (null));
  /** @type {Polled<Status>} */
  const polled = usePoll(api("status"));
  const status = polled.data;
  const [tone, line, more] = statusLine(polled);
  const alerts = polled.error || !status ? 0 : troublesOf(status).length;

  useLayoutEffect(() => addEventListener("hashchange", () => {
    setRoute(last => routeOf(last.visit + 1));
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }), []);
  useEffect(() => {
    document.title = [more ? "Not responding" : alerts > 0 && count(alerts, "alert"), view.title, status?.site, "Cheops"]
      .filter(Boolean).join(" · ");
  });

  return html`
    <header>
      <div class="bar">
        <button class="skip" type="button" onClick=${() => main.current?.focus()}>Skip to content</button>
        <span class="brand"><img src="dashboard/icon.svg" alt="" width="26" height="26" />Cheops<b>${status?.site}</b></span>
        <nav aria-label="Views">${VIEWS.filter(one => !one.under).map(one => html`
          <a href=${link(one.name)} aria-current=${one.name === (view.under ?? view.name) ? "page" : undefined}>
            ${one.title}${one.name === "attention" && alerts > 0 && html` <span class="count ${tone}">${alerts}</span>`}
          </a>`)}
        </nav>
      </div>
    </header>
    <main ref=${main} tabindex="-1" aria-label=${view.title}>
      <div class="status ${tone}">
        <div id="status" role="status" aria-live="polite"><p class="state ${tone}">${line}</p>${more && html`<p>${more}</p>`}</div>
        ${alerts > 0 && view.name !== "attention" && html`<a href=${link("attention")}>See what to do</a>`}
      </div>
      <div id="view" class=${polled.error ? "stale" : undefined}>
        ${status && html`
          <${Guarded} key=${visit}><${view.component} status=${status} query=${query} isStale=${Boolean(polled.error)} /><//>`}
      </div>
    </main>
    <footer>${status && `Cheops ${status.version} at ${status.site}. `}This page changes nothing, and updates by itself.</footer>`;
}

const root = /** @type {HTMLElement} */ (document.getElementById("app"));
root.replaceChildren();
render(html`<${App} />`, root);
