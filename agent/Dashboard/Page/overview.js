// @ts-check
// Overview: the figures, what waits, and the sites as a map and a table.
import { useMemo, useRef, useState } from "preact/hooks";
import { api, usePoll } from "./api.js";
import { troublesOf } from "./attention.js";
import { FleetCards } from "./fleets.js";
import { byName, count, duration, link, milliseconds, number, rate } from "./format.js";
import { MAP_SITES_MAX, routeOf, SiteMap } from "./map.js";
import { card, command, empty, failure, html, state, table, typing } from "./parts.js";

// Heartbeats come in bursts, so a rate is the mean of several responses.
const RATE_SAMPLES = 5;
const TONES = ["bad", "warn", "good", "idle"];

/** @param {Site} site */
export const isUp = site => wordFor(site.state) !== "down";

/**
 * The word for a state of the API, which has several for a site that is down.
 * @param {string} state
 */
export const wordFor = state => (["up", "idle", "draining"].includes(state) ? state : "down");

/**
 * @param {Site} site
 * @param {(SiteEvent | Alert)[]} alerts
 */
function conditionOf(site, alerts) {
  if (!isUp(site)) {
    const heard = typeof site.heardSecondsAgo === "number" ? `heard ${duration(site.heardSecondsAgo)} ago` : "never heard";
    const reason = site.reason ?? (site.state === "incompatible" && "its version is incompatible");
    return { tone: "bad", word: "down", brief: heard, note: [heard, reason].filter(Boolean).join(": ") };
  }

  const services = Object.entries(site.notAnswering ?? {}).map(([service, reason]) => `${service} does not respond: ${reason}`);
  const notes = services.length > 0 ? services : alerts.filter(alert => alert.peer === site.name).map(alert => alert.summary);
  const tone = notes.length > 0 || site.state === "draining" ? "warn" : site.state === "idle" ? "idle" : "good";
  return { tone, word: site.state, brief: notes[0] ?? "", note: notes.join("; ") };
}

/**
 * @param {Site} site
 * @param {Site | undefined} earlier
 * @param {number} seconds
 */
function trafficOf(site, earlier, seconds) {
  const sent = (site.sentBytes ?? NaN) - (earlier?.sentBytes ?? NaN);
  const received = (site.receivedBytes ?? NaN) - (earlier?.receivedBytes ?? NaN);

  // The counters start anew with the agent.
  const isKnown = seconds > 0 && sent >= 0 && received >= 0 && routeOf(site) !== "";
  return isKnown ? `↑\u00a0${rate(sent / seconds)} ↓\u00a0${rate(received / seconds)}` : "";
}

/**
 * The sites with their condition and traffic: this one, then those in trouble, then the others.
 * @param {Sites | undefined} latest
 * @param {(SiteEvent | Alert)[]} alerts
 * @returns {ShownSite[]}
 */
function useShownSites(latest, alerts) {
  const samples = useRef(/** @type {Sites[]} */ ([]));
  const oldest = useMemo(() => {
    const isRecent = (/** @type {Sites} */ sample) => latest && Date.parse(latest.time) - Date.parse(sample.time) < 30000;
    samples.current = latest ? [...samples.current.filter(isRecent), latest].slice(-RATE_SAMPLES) : [];
    return samples.current[0];
  }, [latest]);
  if (!latest) return [];
  const earlier = new Map(oldest.sites.map(site => [site.name, site]));
  const seconds = (Date.parse(latest.time) - Date.parse(oldest.time)) / 1000;
  const rank = (/** @type {ShownSite} */ site) => (site.self ? -1 : Math.min(2, TONES.indexOf(site.tone)));
  return latest.sites
    .map(site => ({ ...site, ...conditionOf(site, alerts), traffic: trafficOf(site, earlier.get(site.name), seconds) }))
    .sort((one, other) => rank(one) - rank(other) || byName(one.name, other.name));
}

/** @param {{sites: ShownSite[]}} props */
function SiteTable({ sites }) {
  const [filter, setFilter] = useState("");
  const wanted = filter.trim().toLowerCase();
  const found = sites.filter(site =>
    [site.name, site.word, routeOf(site), ...Object.keys(site.services)].some(text => text.toLowerCase().includes(wanted)));
  const rows = found.map(site => ({
    key: site.name,
    cells: [
      site.name,
      html`${state(site.tone, site.word)}${site.note && html`<small>${site.note}</small>`}`,
      site.self ? "this site" : routeOf(site),
      routeOf(site) && site.roundTripMs !== undefined ? milliseconds(site.roundTripMs) : "",
      site.traffic,
      site.drops === undefined ? "" : number(site.drops),
      Object.keys(site.services).join(", "),
      site.agentVersion ?? "",
    ],
  }));
  return card(
    "All sites",
    rows.length > 0
      ? table(["Site", "State", "Link", "Round trip", "Traffic", "Drops", "Services", "Version"], rows)
      : empty("No site matches the filter."),
    (sites.length > MAP_SITES_MAX + 1 || filter) && html`
      <input type="search" aria-label="Filter the sites" placeholder="Name, state or service" value=${filter}
        onInput=${typing(setFilter)} />`);
}

/**
 * @param {string} label
 * @param {string} value
 * @param {string} [href]
 */
const tile = (label, value, href) => html`<${href ? "a" : "div"} class="tile" href=${href}><span>${label}</span><b>${value}</b><//>`;

/** @param {ViewProps} props */
export function Overview({ status }) {
  /** @type {Polled<Sites>} */
  const polled = usePoll(api("sites"));
  const sites = useShownSites(polled.data, troublesOf(status));
  const services = sites.flatMap(site =>
    Object.keys(site.services).map(name => isUp(site) && !Object.hasOwn(site.notAnswering ?? {}, name)));
  const waiting = status.waiting.map(one => ({
    key: one.site,
    cells: [one.site, number(one.operations), one.oldestSeconds === undefined ? "" : duration(one.oldestSeconds), command(one.command)],
  }));
  return html`
    <h1 class="unseen">Overview</h1>
    <div class="tiles">
      ${tile("Sites up", polled.data ? `${number(sites.filter(isUp).length)} of ${number(sites.length)}` : "…")}
      ${tile("Services up", polled.data ? `${number(services.filter(Boolean).length)} of ${number(services.length)}` : "…")}
      ${tile("Waiting operations", number(status.waiting.reduce((sum, one) => sum + one.operations, 0)))}
      ${tile("Alerts", number(troublesOf(status).length), link("attention"))}
    </div>
    ${status.checks && html`<p class="facts">${count(status.checks.checked, "replica")} checked${status.checks.unchecked > 0
      && `, ${number(status.checks.unchecked)} unchecked: ${status.checks.advice}`}</p>`}
    ${failure("the sites", polled)}
    <div class=${polled.error ? "stale" : undefined}>
      <${FleetCards} />
      ${sites.length > 1 && card("Sites and links", html`<${SiteMap} sites=${sites} />`)}
      ${sites.length === 1 && card("Sites and links", html`
        <div class="body">
          <p>${status.site} has no other site yet.</p>
          ${command("cheops invite Site2", "To add one, run this here, with the new site's name")}
        </div>`)}
      ${waiting.length > 0 && card("Waiting operations", table(["Site", "Operations", "Oldest", "Command"], waiting))}
      ${sites.length > 0 && html`<${SiteTable} key="sites" sites=${sites} />`}
    </div>`;
}
