// @ts-check
// Scope: the plan that this site would execute for a scope now.
import { useState } from "preact/hooks";
import { api, usePoll } from "./api.js";
import { byName, cheops, link, milliseconds, number, OPERATORS } from "./format.js";
import { isUp, wordFor } from "./overview.js";
import { card, command, empty, failure, html, state, table, typing, useAddress, useTyped } from "./parts.js";

/** @type {Record<string, string>} */
const MODES = { deep: "deep: the resource is replicated with its dependencies", only: "only: one replica changes alone" };

/**
 * @param {Plan} plan
 * @param {Site[]} sites
 * @returns {unknown}
 */
function planItem(plan, sites) {
  if (plan.site) {
    const site = sites.find(one => one.name === plan.site);
    const isDown = site && !isUp(site);
    const note = plan.local ? "this site" : isDown && "down";
    const tone = !site ? "idle" : isDown ? "bad" : "good";
    return html`<li><span class="chip">${state(tone, plan.site)}</span> <span class="facts">${note}</span></li>`;
  }

  const [sign, meaning] = plan.first ? [";", "the first of these that works"]
    : plan.spread ? ["%", "spread over these sites"]
      : [plan.operator, `${OPERATORS[plan.operator ?? "&"]}, at each of these`];
  const parts = plan.first ?? plan.spread ?? plan.all ?? [];
  return html`<li><code class="chip">${sign}</code> ${meaning}<ul>${parts.map(part => planItem(part, sites))}</ul></li>`;
}

/**
 * @param {Explanation} explained
 * @param {Site[]} sites
 */
function explanation({ scope, service, site, plan, tree, refusal, obstacle, notes, latencies, speeds }, sites) {
  return [
    card("Plan", html`
      <div class="body">
        <p class="facts">For a request to ${service} at ${site} with the scope <code>${scope}</code></p>
        ${refusal && html`<p class="notice bad">The request is refused with status ${refusal.status}: ${refusal.detail}</p>`}
        ${obstacle && html`<p class="notice warn">The request would fail now: ${obstacle}</p>`}
        ${plan && html`<ul class="plan">${planItem(plan, sites)}</ul>`}
        ${[MODES[tree[service]?.mode ?? ""], ...notes].map(note => note && html`<p class="notice">${note}</p>`)}
        ${command(cheops("scope", "explain", scope, "--service", service), "The same in a terminal")}
      </div>`),
    latencies.length > 0 && card("Round trips", table(["Link", "Round trip", "State"], latencies.map(one => ({
      key: `${one.from} ${one.to}`,
      cells: [`${one.from} – ${one.to}`, milliseconds(one.roundTripMs), state(one.state === "up" ? "good" : "bad", wordFor(one.state))],
    })))),
    speeds && card("Response times", table(["Site", "Median", "Requests", "Failures"], speeds.map((one, i) => ({
      key: String(i),
      cells: [
        one.site,
        !one.available ? "down" : one.medianMs === undefined ? "not measured" : milliseconds(one.medianMs),
        number(one.requests),
        number(one.failures),
      ],
    })))),
  ];
}

/**
 * @param {ScopeMistake} mistake
 * @param {string} scope
 */
function mistakeCard({ column, found, expected }, scope) {
  const [before, at, after] = [scope.slice(0, column - 1), scope.slice(column - 1, column), scope.slice(column)];
  return card("Syntax error", html`
    <div class="body">
      <pre>${before}<mark>${at || " "}</mark>${after}</pre>
      <p>${state("bad", `Column ${column}: found ${found}, expected ${expected}.`)}</p>
    </div>`);
}

/** @param {ViewProps} props */
export function Scope({ status, query }) {
  const [text, setText, scope] = useTyped(query.get("scope") ?? "");
  const [chosen, setChosen] = useState(query.get("service") ?? "");
  /** @type {Polled<Sites>} */
  const polledSites = usePoll(api("sites"));
  const sites = polledSites.data?.sites ?? [];

  // This site's services come first, since clients address those.
  const servicesOf = (/** @type {Site[]} */ some) => some.flatMap(site => Object.keys(site.services)).sort(byName);
  const services = [...new Set([...servicesOf(sites.filter(site => site.self)), ...servicesOf(sites), chosen])].filter(Boolean);
  const service = chosen || services[0];
  useAddress(link("scope", { scope, service: scope && service }));
  const url = scope.trim() && service ? api("explain", { scope, service }) : null;
  /** @type {Polled<Explanation | ScopeMistake>} */
  const polled = usePoll(url);

  // The plan of the scope before this one must not pass for this one's.
  const result = polled.url === url ? polled.data : undefined;
  const other = sites.find(site => !site.self)?.name;
  const examples = other ? [other, `${status.site} ; ${other}`, `${status.site} & ${other}`, "everywhere", "around(here, 50ms)"] : ["here"];
  return html`
    <h1>Scope</h1>
    <p class="lead">See where a request with a scope would go now. No request is sent.</p>
    <div class="fields">
      <label class="wide">Scope
        <input id="scope" class="path" value=${text} onInput=${typing(setText)} maxlength="4096" autocomplete="off" autocapitalize="none"
          spellcheck=${false} aria-invalid=${Boolean(result && "error" in result)} />
      </label>
      <label>Service
        <select id="service" value=${service} onChange=${typing(setChosen)}>
          ${services.map(name => html`<option key=${name} value=${name}>${name}</option>`)}
        </select>
      </label>
    </div>
    <p class="examples">
      Try ${examples.map(one => html`<button type="button" key=${one} onClick=${() => setText(one)}><code>${one}</code></button>`)}
    </p>
    ${failure("the sites", polledSites)}${failure("the plan", polled)}
    <p class="unseen" aria-live="polite">
      ${result && ("error" in result ? result.error : result.refusal?.detail ?? "The plan is below.")}
    </p>
    <div id="plan" class=${polled.error ? "stale" : undefined}>
      ${result && ("error" in result ? mistakeCard(result, scope) : explanation(result, sites))}
      ${!scope.trim() && html`<div class="card">${empty("Type a scope to see its plan.")}</div>`}
    </div>`;
}
