// @ts-check
// Each fleet with its waves and editions. Only a fleet's author knows those, so another site shows how far it is itself.
import { api, usePoll } from "./api.js";
import { number } from "./format.js";
import { card, command, failure, html, state, table } from "./parts.js";

/** @type {Record<string, string>} */
const TONES = {
  stable: "good", passed: "good", ready: "good", halted: "bad", held: "bad", failed: "bad",
  differs: "warn", down: "warn", paused: "warn", "standing still": "warn",
};

const WAVE_COLUMNS = ["Wave", "State", "Sites", "Ready", "Working", "Failed", "Differs", "Waiting", "Down"];
const EDITION_COLUMNS = ["Edition", "State", "Time", "User", "Chart", "Sites", "Down", "Names"];

/** @param {string} word */
const worded = word => state(TONES[word] ?? "idle", word);

/** @param {Wave} wave */
const waveRow = wave => ({
  key: wave.wave,
  cells: [
    wave.wave, worded(wave.state),
    ...[wave.sites, wave.ready, wave.working, wave.failed, wave.differs, wave.notHeard - wave.down, wave.down].map(number),
  ],
});

/** @param {Edition} edition */
const editionRow = edition => ({
  key: `${edition.edition} ${edition.time}`,
  cells: [
    edition.edition ? number(edition.edition) : "", worded(edition.state), edition.edition ? new Date(edition.time).toLocaleString() : "",
    edition.users, edition.charts, number(edition.sites), number(edition.down),
    edition.names.join(", ") + (edition.sites > edition.names.length ? ", …" : ""),
  ],
});

/** @param {FleetSite} site */
const waitOf = site => (!site.waits ? "" : site.waits === "pin" ? "pinned" : `waits for its ${site.waits}`);

/** @param {FleetSite} site */
const siteRow = site => ({
  key: site.site,
  cells: [
    site.site, worded(site.state !== "not heard" ? site.state : site.down ? "down" : "waiting"), site.edition ? number(site.edition) : "",
    [site.detail, waitOf(site)].filter(Boolean).join("; "),
  ],
});

/** @param {Fleet} fleet */
function fleetCard(fleet) {
  const sites = [fleet.here ?? [], fleet.sites ?? []].flat().filter(site => !fleet.waves || site.state !== "ready" || site.waits);
  return card(`Fleet ${fleet.name}`, html`
    <div class="body">
      <p>Edition ${number(fleet.edition)} of ${fleet.service} for the sites with ${fleet.labels}, written at ${fleet.author}.</p>
      ${fleet.reason && html`<p>${fleet.reason}</p>`}
      ${fleet.waves
        ? command(`cheops fleets ${fleet.name} --all`, "To see every site and the history, run this")
        : command(`cheops fleets ${fleet.name}`, "To see its waves, run this at an admin site")}
    </div>
    ${fleet.waves && table(WAVE_COLUMNS, fleet.waves.map(waveRow))}
    ${fleet.editions && table(EDITION_COLUMNS, fleet.editions.map(editionRow))}
    ${sites.length > 0 && table(["Site", "State", "Edition", "Detail"], sites.map(siteRow))}`, worded(fleet.state));
}

export function FleetCards() {
  /** @type {Polled<Fleets>} */
  const polled = usePoll(api("fleets"));
  return html`${failure("the fleets", polled)}${polled.data?.fleets.map(fleetCard)}`;
}
