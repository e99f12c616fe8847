// @ts-check
// Replicants: the search, and one replicant with its state at each site.
import { api, NOT_REPLICATING, usePoll } from "./api.js";
import { isUnresolved, unresolvedItems, useUnresolved } from "./attention.js";
import { age, byName, cheops, count, link, number, OPERATORS } from "./format.js";
import { isUp } from "./overview.js";
import { card, command, empty, failure, html, resourceLink, state, table, typing, useAddress, useTyped } from "./parts.js";

const LIMIT = 100;
const SITES_NAMED_MAX = 6;

/** @typedef {{operations: Operation[], sites: Map<string, Site>}} Context the unresolved operations, and all sites by name */

/** @type {(operation: Operation, replicant: Replicant) => boolean} */
const isOf = (operation, { service, path }) => operation.service === service && operation.replicant === path;

/**
 * What a replica's own record does not tell. Without it no replica is shown, since it could pass for ready.
 * @returns {{context?: Context, notices: unknown[], isStale: boolean}}
 */
function useSurroundings() {
  const operations = useUnresolved(1000);
  /** @type {Polled<Sites>} */
  const sites = usePoll(api("sites"));
  return {
    context: operations.data && sites.data
      && { operations: operations.data.operations, sites: new Map(sites.data.sites.map(site => [site.name, site])) },
    notices: [failure("the operations", operations), failure("the sites", sites)],
    isStale: Boolean(operations.error || sites.error),
  };
}

/**
 * "ready", or the worst of what is wrong with a replica, as in the table of `cheops replicants`.
 * @param {Replica} replica
 * @param {string} service
 * @param {Site | undefined} site
 * @param {Step | undefined} unresolved
 */
function conditionOf({ state, notAllowed, pendingOperations }, service, site, unresolved) {
  if (unresolved?.step === "unverified") return { tone: "warn", word: "unverified" };
  if (unresolved) return { tone: "bad", word: unresolved.step === "failed" ? "operation failed" : "operation in doubt" };
  if (state === "missing" || state === "differs") return { tone: "bad", word: state };
  if (notAllowed) return { tone: "bad", word: "not allowed" };
  if (site && !isUp(site)) return { tone: "warn", word: "site down" };
  if (Object.hasOwn(site?.notAnswering ?? {}, service)) return { tone: "warn", word: "service down" };
  if (state === "awaited") return { tone: "warn", word: "not created yet" };
  if (pendingOperations > 0) return { tone: "warn", word: "behind" };
  return ["known", "knownByNameOnly", "same"].includes(state) ? { tone: "good", word: "ready" } : { tone: "warn", word: state };
}

/**
 * @param {Replicant} replicant
 * @param {Context} context
 */
function replicasOf(replicant, { operations, sites }) {
  const own = operations.filter(one => isOf(one, replicant));
  const remaining = Object.entries(replicant.replicas).filter(([, replica]) => !replica.removed || replica.notAllowed);
  return remaining.sort(([one], [other]) => byName(one, other)).map(([site, replica]) => {
    const unresolved = own.map(one => one.sites[site]).find(step => step && isUnresolved(step));
    return { ...replica, site, ...conditionOf(replica, replicant.service, sites.get(site), unresolved) };
  });
}

/** @param {string} operator */
const operatorOf = operator => html`<code>${operator}</code> ${OPERATORS[operator]}`;

/**
 * @param {Replicant} replicant
 * @param {Context} context
 * @param {Status} status
 */
function rowOf(replicant, context, status) {
  const replicas = replicasOf(replicant, context);
  const troubled = replicas.filter(one => one.tone !== "good");
  const tone = troubled.some(one => one.tone === "bad") ? "bad" : troubled.length > 0 ? "warn" : "good";
  const some = (/** @type {string[]} */ names) =>
    names.slice(0, SITES_NAMED_MAX).join(", ") + (names.length > SITES_NAMED_MAX ? ` and ${names.length - SITES_NAMED_MAX} more` : "");
  return {
    key: `${replicant.service} ${replicant.path}`,
    cells: [
      resourceLink(replicant),
      replicant.service,
      html`${state(tone, `${replicas.length - troubled.length}/${replicas.length}`)}
        ${troubled.length > 0 && html`<small>${some(troubled.map(one => `${one.site}: ${one.word}`))}</small>`}`,
      some(replicas.map(one => one.site)),
      operatorOf(replicant.operator),
      age(replicant.createdAt, status),
    ],
  };
}

/** @param {ViewProps} props */
export function Replicants({ status, query }) {
  const [text, setText, search] = useTyped(query.get("search") ?? "");
  useAddress(link("replicants", { search }));
  /** @type {Polled<Replicants>} */
  const polled = usePoll(api("replicants", { search: search.trim(), limit: String(LIMIT) }));
  const { context, notices, isStale } = useSurroundings();
  const found = context && polled.data;
  const rows = found ? found.replicants.map(one => rowOf(one, context, status)) : [];

  let summary = polled.error || isStale ? "" : "Loading…";
  if (polled.problem === NOT_REPLICATING) summary = `Nothing is replicated: ${status.site} has no other site.`;
  else if (found?.more) summary = `${count(rows.length, "replicant")} so far, and there may be more. Narrow the search to find others.`;
  else if (rows.length > 0) summary = count(rows.length, "replicant");
  else if (found && search.trim()) summary = "No replicant matches the search.";
  else if (found) summary = "Nothing is replicated yet. Create a resource with a scope such as “Site1 & Site2”.";

  return html`
    <h1>Replicants</h1>
    <div class="fields" role="search">
      <label class="wide">Search by path, service or id
        <input type="search" id="search" value=${text} onInput=${typing(setText)} maxlength="1000" autocomplete="off" spellcheck=${false} />
      </label>
    </div>
    ${failure("the replicants", polled)}${notices}
    <div class="card ${(polled.error || isStale) && rows.length > 0 ? "stale" : ""}">
      ${rows.length > 0 && table(["Replicant", "Service", "Ready", "Sites", "Operator", "Age"], rows)}
      <p class=${rows.length > 0 ? "foot" : "empty"} aria-live="polite">${summary}</p>
    </div>`;
}

/**
 * @param {ReplicantDetail} replicant
 * @param {Context} context
 * @param {Status} status
 */
function sitesCard(replicant, context, status) {
  const replicas = replicasOf(replicant, context);
  const rows = replicas.map(replica => {
    const notes = [
      replica.notAllowed,
      replica.detail && `${replica.detail}${replica.foundAt ? ` (found ${age(replica.foundAt, status)} ago)` : ""}`,
    ];
    return {
      key: replica.site,
      cells: [
        html`${replica.site}${replica.site === status.site && html` <span class="facts">this site</span>`}`,
        html`${state(replica.tone, replica.word)}
          ${notes.map(note => note && html`<small>${note}</small>`)}`,
        replica.localId === null ? "" : html`<code>${replica.localPath ?? replica.localId}</code>`,
        number(replica.pendingOperations),
      ],
    };
  });
  const run = (/** @type {string[]} */ ...[verb, ...more]) =>
    cheops("replicants", verb, replicant.path, "--service", replicant.service, ...more);
  const wrong = replicant.finding?.wrong ?? [];
  return card("State at each site", html`
    ${table(["Site", "State", "Local id", "Waiting operations"], rows)}
    <div class="foot">
      ${replicant.finding && html`<p>The replicant ${replicant.finding.summary}.</p>`}
      ${wrong.map(site => command(run("repair", "--site", site), `To give ${site} the acknowledged state, run this at any site`))}
      ${replicant.finding?.advice && html`<p>${replicant.finding.advice}.</p>`}
      ${wrong.length === 0 && !replicant.finding?.advice
        && replicas.some(one => one.tone === "bad" && ["missing", "differs"].includes(one.state))
        && command(run("repair"), "To repair the others, run this at a site whose replica is right")}
      ${replicas.filter(one => one.state === "unconfirmed").map(one =>
        html`<div>${command(run("confirm"), `If the resource of this name at ${one.site} is the replica, run this there`)}</div>`)}
      ${command(run("check"), "This page shows what the agent has on record. To compare the services' contents now")}
    </div>`);
}

/** @param {ReplicantDetail} replicant */
function sharesCard({ shares, takenOver }) {
  if (!shares) return null;
  const fields = Object.keys(shares);
  const sites = [...new Set(Object.values(shares).flatMap(Object.keys))].sort(byName);
  const totals = fields.map(field => Object.values(shares[field]).reduce((sum, share) => sum + share, 0));
  return card("Shares", table(["Site", ...fields], sites.map(site => ({
    key: site,
    cells: [
      html`${site}${takenOver?.includes(site) && html`<small>The other sites have taken over its share.</small>`}`,
      ...fields.map((field, i) => html`
        <progress aria-hidden="true" max=${totals[i] || 1} value=${shares[field][site] ?? 0} />
        ${number(shares[field][site] ?? 0)} of ${number(totals[i])}`),
    ],
  }))));
}

/** @param {ReplicantDetail} replicant */
function differencesCard({ replicas, path, service }) {
  const rows = Object.entries(replicas).filter(([, replica]) => replica.ownFields).map(([site, replica]) => ({
    key: site,
    cells: [site, replica.ownFields?.join(", "), command(cheops("replicants", "reset", path, "--site", site, "--service", service))],
  }));
  return rows.length > 0 && card("Differences", table(["Site", "Own fields", "To restore the common values"], rows));
}

/**
 * A resource at another site has no page here, nor has one whose path is unknown or hidden.
 * @param {Need[]} needs
 */
const needsTable = needs => table(["Resource", "Service", "At another site"], needs.slice(0, LIMIT).map((need, i) => ({
  key: `${need.service} ${need.path.startsWith("/") ? need.path : i} ${need.site}`,
  cells: [
    need.site || !need.path.startsWith("/") ? html`<code>${need.path}</code>` : resourceLink(need),
    need.service,
    need.site ? state(need.away ? "bad" : "good", `${need.site}${need.away ? ", down" : ""}`) : "",
  ],
})));

/** @param {ReplicantDetail} replicant */
function needsCards({ path, service, needs, neededBy, moreNeededBy }) {
  const known = needs.length > 0 ? "These dependencies are on record" : "No dependency is on record";
  const more = needs.length > LIMIT ? ", and more" : "";
  return [
    card("Dependencies", html`
      ${needs.length > 0 && needsTable(needs)}
      <div class="foot">
        ${command(cheops("replicants", path, "--service", service), `${known}${more}. To read the current ones from the service`)}
      </div>`),
    neededBy.length > 0 && card("Dependent resources", html`
      ${needsTable(neededBy)}${(moreNeededBy || neededBy.length > LIMIT) && html`<p class="foot">There may be more than these.</p>`}`),
  ];
}

/**
 * @param {ReplicantDetail} replicant
 * @param {Operation[]} unresolved those of its operations that need a decision, which may be older than all that it lists
 * @param {Status} status
 */
function operationsCards({ operations, moreOperations }, unresolved, status) {
  const items = unresolved.slice(0, LIMIT).flatMap(one => unresolvedItems(one, status));
  const waiting = operations.filter(one => Object.values(one.sites).some(({ step }) => step === "pending") || one.kind === "move");
  const rows = waiting.slice(0, LIMIT).map(one => ({
    key: one.id,
    cells: [
      html`<code>${one.request}</code>`,
      Object.entries(one.sites).map(([site, { step, waits }]) =>
        html`<div>${site}: ${step}${waits && html`<small>${waits}</small>`}</div>`),
      one.origin,
      age(one.at, status),
    ],
  }));
  return [
    items.length > 0 && card("Needs attention", html`<ul class="items">${items}</ul>`),
    rows.length > 0 && card("Waiting operations", html`
      ${table(["Request", "Sites", "From", "Age"], rows)}
      ${(moreOperations || waiting.length > LIMIT) && html`
        <div class="foot">${command("cheops operations", "There are more. To list them")}</div>`}`),
  ];
}

/** @param {ViewProps} props */
export function OneReplicant({ status, query }) {
  const [service, path] = [query.get("service") ?? "", query.get("path") || "/"];
  /** @type {Polled<ReplicantDetail>} */
  const polled = usePoll(api("replicants", { name: path, service, limit: String(LIMIT) }));
  const { context, notices, isStale } = useSurroundings();

  // The API takes the path of a deleted resource for an abbreviation of another's.
  const replicant = polled.data?.path === path ? polled.data : undefined;
  const own = context?.operations.filter(one => replicant && isOf(one, replicant)) ?? [];
  const isUnknown = polled.data ? polled.data.path !== path : ["no-replicant", NOT_REPLICATING].includes(polled.problem ?? "");
  return html`
    <p class="back"><a href=${link("replicants")}>← All replicants</a></p>
    <h1 class="path">${path}</h1>
    ${isUnknown
      ? html`<div class="card">${empty(`${status.site} knows no replicant with this path.`)}</div>`
      : [failure("the replicant", polled), notices]}
    ${replicant && context && html`
      <div class=${polled.error || isStale ? "stale" : undefined}>
        <p class="lead">In ${replicant.service} · ${operatorOf(replicant.operator)} · created ${age(replicant.createdAt, status)} ago</p>
        ${replicant.movingTo && html`<p class="notice">The replicant is moving to ${replicant.movingTo.join(", ")}.</p>`}
        ${replicant.rivals && html`<p class="notice warn">${replicant.rivals.join(" and ")} overwrite each other's changes.</p>`}
        ${sitesCard(replicant, context, status)}
        ${operationsCards(replicant, own, status)}
        ${sharesCard(replicant)}
        ${differencesCard(replicant)}
        ${needsCards(replicant)}
      </div>`}`;
}
