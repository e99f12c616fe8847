// @ts-check
// Each fleet with its waves. Only a fleet's author knows those, so another site shows how far it is itself.
import { api, usePoll } from "./api.js";
import { number } from "./format.js";
import { card, command, failure, html, state, table } from "./parts.js";

/** @type {Record<string, string>} */
const TONES = { stable: "good", passed: "good", ready: "good", halted: "bad", held: "bad", failed: "bad", differs: "warn" };

/** @param {string} word */
const worded = word => state(TONES[word] ?? "idle", word);

/** @param {Wave} wave */
const waveRow = wave => ({
  key: wave.wave,
  cells: [wave.wave, worded(wave.state), ...[wave.sites, wave.ready, wave.working, wave.failed, wave.differs, wave.notHeard].map(number)],
});

/** @param {FleetSite} site */
const siteRow = site => ({ key: site.site, cells: [site.site, worded(site.state), site.detail] });

/** @param {Fleet} fleet */
function fleetCard(fleet) {
  const sites = [fleet.here ?? [], fleet.sites ?? []].flat().filter(site => !fleet.waves || site.state !== "ready");
  return card(`Fleet ${fleet.name}`, html`
    <div class="body">
      <p>Edition ${number(fleet.edition)} of ${fleet.service} for the sites with ${fleet.labels}, written at ${fleet.author}.</p>
      ${fleet.reason && html`<p>${fleet.reason}</p>`}
      ${!fleet.waves && command(`cheops fleets ${fleet.name}`, "To see its waves, run this at an admin site")}
    </div>
    ${fleet.waves && table(["Wave", "State", "Sites", "Ready", "Working", "Failed", "Differs", "Not heard"], fleet.waves.map(waveRow))}
    ${sites.length > 0 && table(["Site", "State", "Detail"], sites.map(siteRow))}`, worded(fleet.state));
}

export function FleetCards() {
  /** @type {Polled<Fleets>} */
  const polled = usePoll(api("fleets"));
  return html`${failure("the fleets", polled)}${polled.data?.fleets.map(fleetCard)}`;
}
