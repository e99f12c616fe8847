// @ts-check
// The map: this site, its link with each other site, and the links among those. It is drawn in pixels, so that text keeps its size.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { count, milliseconds, number } from "./format.js";
import { html } from "./parts.js";

/** With more other sites than this, the map has only those in trouble. */
export const MAP_SITES_MAX = 8;

// Round trips among more sites than this would cover each other, and are in tooltips.
const ARC_LABELS_MAX = 3;

/** @typedef {{x: number, y: number, width: number, height: number}} Box */

/**
 * How this site reaches another; empty if it has no link now.
 * @param {Site} site
 */
export const routeOf = site =>
  site.self || !["up", "draining"].includes(site.state) ? "" : site.through ? `through ${site.through}` : "direct";

/**
 * @param {string} text
 * @param {number} length
 */
const cut = (text, length) => (text.length > length ? `${text.slice(0, Math.max(1, length - 1))}…` : text);

/**
 * The style and the two lines of text of a link from this site.
 * @param {ShownSite} site
 */
function linkOf(site) {
  const route = routeOf(site);
  const drops = site.drops ? count(site.drops, "drop") : "";
  if (!route) return { style: site.state === "idle" ? "idle" : "broken", lines: [site.state === "idle" ? "on demand" : "no link", drops] };
  const roundTrip = site.roundTripMs === undefined ? "" : milliseconds(site.roundTripMs);
  const lines = [[route, roundTrip], [site.traffic, drops]].map(parts => parts.filter(Boolean).join(" · "));
  return { style: site.through ? "relayed" : "direct", lines };
}

/**
 * What two other sites have reported of their link; null if nothing. The report of a site that is down is out of date.
 * @param {ShownSite} one
 * @param {ShownSite} other
 */
function linkBetween(one, other) {
  const reports = [[one, other], [other, one]].filter(([from]) => routeOf(from));
  if (reports.some(([from, to]) => from.unreachable?.includes(to.name))) return { style: "broken", text: "no direct link" };
  const ms = reports.map(([from, to]) => from.roundTripsMs?.[to.name]).find(value => typeof value === "number");
  const isRelay = reports.some(([from, to]) => from.through === to.name);
  if (!isRelay && (ms === undefined || reports.length < 2)) return null;
  return { style: isRelay ? "relayed" : "direct", text: ms === undefined ? "relay" : milliseconds(ms) };
}

/**
 * @param {Box} box
 * @param {{name: string, tone: string, word: string, note?: string, self?: boolean}} site
 * @param {string[]} lines further text
 */
const node = (box, site, lines) => html`
  <g class="node ${site.tone} ${site.self ? "self" : ""}" key=${site.name} data-site=${site.name} transform="translate(${box.x} ${box.y})">
    <title>${site.name}: ${site.note || site.word}</title>
    <rect width=${box.width} height=${box.height} rx="10" />
    <path class="mark" d=${{ bad: "M15 14h10v10h-10z", warn: "M20 13l6 11h-12z" }[site.tone] ?? "M15 19a5 5 0 1 0 10 0a5 5 0 1 0-10 0"} />
    <text class="name" x="34" y="24">${cut(site.name, Math.floor((box.width - 44) / 9))}</text>
    ${[site.word, ...lines].map((line, i) => html`<text x="34" y=${41 + 16 * i}>${cut(line, Math.floor((box.width - 40) / 6.5))}</text>`)}
  </g>`;

/**
 * Wide, this site is left of the others. Narrow, it is above them, and their boxes have the text of the links.
 * @param {number} width
 * @param {number} rows
 */
function layoutOf(width, rows) {
  const isWide = width >= 760;
  const step = isWide ? (rows > 4 ? 64 : 88) : 96;
  const margin = Math.max(16, (width - 980) / 2);
  const height = isWide ? rows * step + 24 : rows * step + 84;
  const arcs = isWide ? 100 : 34;
  const box = Math.min(280, width * 0.27);
  /** @type {(row: number) => Box} */
  const boxOf = row => isWide
    ? { x: width - margin - arcs - box, y: 12 + row * step + (step - 52) / 2, width: box, height: 52 }
    : { x: 40, y: 80 + row * step, width: width - 40 - arcs, height: 84 };
  const self = isWide ? { x: margin, y: height / 2 - 26, width: 160, height: 52 } : { x: 6, y: 12, width: width - 6 - arcs, height: 52 };
  return { isWide, height, arcs, self, boxOf };
}

/**
 * @param {ShownSite[]} sites this one first
 * @param {number} width
 */
function draw([self, ...others], width) {
  const troubled = others.filter(site => site.tone === "bad" || site.tone === "warn");
  const shown = others.length > MAP_SITES_MAX ? troubled.slice(0, MAP_SITES_MAX) : others;
  const rest = others.length - shown.length;
  const restTroubled = rest > 0 ? troubled.length - shown.length : 0;
  const { isWide, height, arcs, self: from, boxOf } = layoutOf(width, shown.length + (rest > 0 ? 1 : 0));

  /** @type {(to: Box, style: string, lines: string[]) => unknown} */
  const edge = (to, style, lines) => {
    const [x, y, end] = [from.x + from.width, from.y + 26, to.y + 26];
    if (!isWide) return html`<path class="edge ${style}" d="M16 ${end}H${to.x}" />`;
    const bend = Math.max(x + 30, to.x - 240);
    return html`
      <path class="edge ${style}" d="M${x} ${y}C${(x + bend) / 2} ${y} ${(x + bend) / 2} ${end} ${bend} ${end}H${to.x}" />
      <text class="route ${style}" x=${to.x - 14} y=${end - 8} text-anchor="end">${cut(lines[0], 36)}</text>
      <text x=${to.x - 14} y=${end + 17} text-anchor="end">${lines[1]}</text>`;
  };

  const among = shown.flatMap((one, i) => shown.slice(i + 1).map((other, gap) => {
    const between = linkBetween(one, other);
    if (!between) return null;
    const [top, bottom] = [boxOf(i), boxOf(i + gap + 1)];
    const [x, y, end] = [top.x + top.width, top.y + 26, bottom.y + 26];
    const reach = (arcs - 10) * (gap + 1) / Math.max(2, shown.length - 1);
    return html`
      <g class="among">
        <title>${one.name} – ${other.name}: ${between.text}</title>
        <path class="edge ${between.style}" d="M${x} ${y}C${x + reach} ${y} ${x + reach} ${end} ${x} ${end}" />
        ${isWide && shown.length <= ARC_LABELS_MAX && between.style !== "broken" && html`
          <text x=${x + reach * 0.75} y=${(y + end) / 2 + 4} text-anchor="middle">${between.text}</text>`}
      </g>`;
  }));

  const summary = {
    name: `${number(rest)} ${shown.length > 0 ? "more" : "other"} site${rest === 1 ? "" : "s"}`,
    tone: restTroubled > 0 ? "warn" : "good",
    word: restTroubled > 0 ? `${number(restTroubled)} to check` : "none to check",
  };
  const label = `Map of ${self.name} and ${count(others.length, "other site")}, ${troubled.length} to check. The table below lists all.`;
  return html`
    <svg role="img" aria-label=${label} width=${width} height=${height}>
      ${among}
      ${!isWide && html`<path class="edge idle" d="M16 ${from.y + from.height}V${boxOf(shown.length - (rest > 0 ? 0 : 1)).y + 26}" />`}
      ${rest > 0 && edge(boxOf(shown.length), "idle", ["see the table below", ""])}
      ${shown.map((site, row) => edge(boxOf(row), linkOf(site).style, linkOf(site).lines))}
      ${node(from, { ...self, word: self.word === "up" ? "this site" : `this site, ${self.word}` }, [])}
      ${shown.map((site, row) => node(
        boxOf(row), { ...site, word: [site.word, site.brief].filter(Boolean).join(", ") }, isWide ? [] : linkOf(site).lines))}
      ${rest > 0 && node(boxOf(shown.length), summary, isWide ? [] : ["see the table below"])}
    </svg>`;
}

/** @param {{sites: ShownSite[]}} props */
export function SiteMap({ sites }) {
  const frame = useRef(/** @type {HTMLElement | null} */ (null));
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry.contentRect.width)));
    if (frame.current) observer.observe(frame.current);
    return () => observer.disconnect();
  }, []);
  return html`
    <div class="map" ref=${frame}>${width > 0 && draw(sites, width)}</div>
    <p class="legend">
      <span class="direct">direct</span><span class="relayed">through another site</span><span class="broken">no link</span>
      <span>↑ sent ↓ received</span>
    </p>`;
}
