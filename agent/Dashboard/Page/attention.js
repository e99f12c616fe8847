// @ts-check
// Needs attention: the alerts, and each operation, conflict and resource behind them, with the commands that resolve it.
import { api, NOT_REPLICATING, usePoll } from "./api.js";
import { age, cheops } from "./format.js";
import { card, command, failure, html, resourceLink, state } from "./parts.js";

const LIMIT = 50;

/**
 * The operations that need a person. The agent selects them, since a backlog would push them out of the whole list.
 * @param {number} limit
 * @returns {Polled<Operations>}
 */
export const useUnresolved = limit => usePoll(api("operations", { unresolved: "1", limit: String(limit) }));

/**
 * What a person is shown: each event, and the alerts that follow from none.
 * @param {Status} status
 * @returns {(SiteEvent | Alert)[]}
 */
export const troublesOf = status => [...(status.events ?? []), ...status.alerts.filter(alert => !alert.event)];

/** @param {Step} step */
export const isUnresolved = ({ step }) => ["failed", "in-doubt", "unverified"].includes(step);

/**
 * One item for each site at which an operation needs a decision.
 * @param {Operation} operation
 * @param {Status} status
 */
export function unresolvedItems(operation, status) {
  const { id, service, replicant } = operation;

  // A create has no id, and so no replicant, until a site has executed it.
  const lacksId = replicant.endsWith("/");
  const facts = html`
    <p class="facts">
      ${lacksId ? replicant : resourceLink({ service, path: replicant })} in ${service}, from ${operation.origin},
      ${" "}${age(operation.at, status)} ago
    </p>`;
  if (operation.problem) {
    return [html`
      <li key=${id}>
        <h3>${state("warn", "Move is blocked")} <code>${operation.request}</code></h3>${facts}
        <pre>${operation.problem}</pre>
        ${command(cheops("operations", "skip", id), "The move continues by itself. To cancel it")}
      </li>`];
  }

  return Object.entries(operation.sites).filter(([, step]) => isUnresolved(step)).map(([site, step]) => {
    if (step.step === "unverified") {
      /** @type {(verb: string, ...more: string[]) => string} */
      const onReplicant = (verb, ...more) => cheops("replicants", verb, replicant, "-s", service, ...more);
      return html`
        <li key="${id} ${site}">
          <h3>${state("warn", `Unverified at ${site}`)} <code>${operation.request}</code></h3>${facts}
          <p>This operation was given up for a later change. The service at ${site} may have executed it, and no other site does.</p>
          ${step.answer && html`<pre>${step.answer}</pre>`}
          ${command(onReplicant("check"), "Compare the replicas")}
          ${command(onReplicant("repair", "--site", site), "If they differ, undo the operation")}
          ${command(onReplicant("repair", "--from", site), `Or give all sites the replica of ${site}`)}
        </li>`;
    }

    if (operation.lapse) {
      return html`
        <li key="${id} ${site}">
          <h3>${state("bad", `Behind at ${site}`)} <code>${replicant}</code></h3>${facts}
          <p>This operation has no request to retry. It stands for what ${site} lacks.</p>
          ${step.answer && html`<pre>${step.answer}</pre>`}
          ${command(cheops("status"), "To see the cause, and the command that ends it")}
        </li>`;
    }

    const isFailed = step.step === "failed";
    /** @type {(verb: string, ...more: string[]) => string} */
    const resolve = (verb, ...more) => cheops("operations", verb, id, "--site", site, ...more);
    return html`
      <li key="${id} ${site}">
        <h3>${state("bad", `${isFailed ? "Failed" : "In doubt"} at ${site}`)} <code>${operation.request}</code></h3>${facts}
        <p>${isFailed
          ? `The service at ${site} reported an error${step.status ? ` (status ${step.status})` : ""}, so the replicas may differ.`
          : `The service at ${site} may have executed this operation. Check the service, and decide.`}
        </p>
        ${step.answer && html`<pre>${step.answer}</pre>`}
        ${command(resolve("retry"), isFailed ? "Fix the cause, then retry" : "If the operation was not executed, retry")}
        ${lacksId
          ? command(resolve("done", "--local-id"), "If it was executed, mark it as done: append the resource's id at that site")
          : command(resolve("done"), "If it was executed, or you made the change by hand, mark it as done")}
        ${command(resolve("skip"), `Or skip the operation at ${site}`)}
      </li>`;
  });
}

/** @param {SiteEvent | Alert} alert */
const alertItem = alert => html`
  <li key="${alert.name} ${alert.peer} ${alert.commands}">
    <h3>${state(alert.severity === "critical" ? "bad" : "warn", alert.summary)}</h3>
    <p class="facts">${alert.severity} · ${"topic" in alert ? alert.topic : "event"} · ${alert.name}</p>
    <p>${alert.advice}</p>
    ${alert.commands.map(line => command(line))}
  </li>`;

/**
 * @param {Conflict} conflict
 * @param {Status} status
 */
function conflictItem(conflict, status) {
  /** @type {(label: string, side?: ConflictSide) => unknown} */
  const side = (label, one) => one && html`
    <div>
      <p class="facts"><b>${label}</b>: ${one.user && `by ${one.user} `}at ${one.site}, ${age(one.at, status)} ago</p>
      <pre>${one.value}</pre>
    </div>`;
  return html`
    <li key=${conflict.id}>
      <h3>${state("warn", "Conflict")} <code>${conflict.field || conflict.kind}</code></h3>
      <p class="facts">${resourceLink(conflict)} in ${conflict.service}${conflict.reason && `: ${conflict.reason}`}</p>
      <div class="sides">${side("Kept", conflict.kept)}${side("Lost", conflict.lost)}</div>
      ${command(cheops("conflicts", "dismiss", conflict.id), "Accept the result")}
      ${command(cheops("conflicts", "restore", conflict.id), "Or restore the lost change at all sites")}
    </li>`;
}

/**
 * @param {AtRisk} resource
 * @param {Status} status
 */
const riskItem = (resource, status) => html`
  <li key="${resource.service} ${resource.path}">
    <h3>${state("warn", "At risk")} <code>${resource.path}</code></h3>
    <p class="facts">in ${resource.service}</p>
    ${resource.reliesOn.map(need => html`
      <p>This resource depends on <code>${need.path}</code> in ${need.service} at ${need.site}, which is down.</p>
      ${command(
        cheops("replicants", "add-site", need.path, status.site, "--service", need.service),
        `When ${need.site} is up, run this there to give ${status.site} a replica`)}`)}
  </li>`;

/**
 * @param {string} title
 * @param {unknown[]} items
 * @param {string | false | undefined} all the command that lists all, if these are not all
 */
const list = (title, items, all) => items.length > 0 && card(title, html`
  <ul class="items">${items}${all && html`<li key="more">${command(all, "There are more. To list them")}</li>`}</ul>`);

/** @param {ViewProps} props */
export function Attention({ status, isStale }) {
  const operations = useUnresolved(LIMIT);
  /** @type {Polled<Conflicts>} */
  const conflicts = usePoll(api("conflicts", { limit: String(LIMIT) }));
  /** @type {Polled<AtRisks>} */
  const risks = usePoll(api("replicants/at-risk", { limit: String(LIMIT) }));

  // The agent's limit on operations is one for each group. One repair ends all that stand for the replicas of a site that is behind.
  const isExplained = (/** @type {Operation} */ one) => one.lapse === "behind" && status.events?.some(({ peer }) => peer === one.origin);
  const unresolved = operations.data?.operations.filter(one => !isExplained(one)) ?? [];
  const cards = [
    list("Alerts", troublesOf(status).map(alertItem), false),
    list(
      "Operations",
      unresolved.slice(0, LIMIT).flatMap(one => unresolvedItems(one, status)),
      (operations.data?.more || unresolved.length > LIMIT) && "cheops operations"),
    list("Conflicts", conflicts.data?.conflicts.map(one => conflictItem(one, status)) ?? [], conflicts.data?.more && "cheops conflicts"),
    list("At risk", risks.data?.resources.map(one => riskItem(one, status)) ?? [], risks.data?.more && "cheops replicants at-risk"),
  ].filter(Boolean);
  const isKnown = !isStale && [operations, conflicts, risks].every(one => (one.data && !one.error) || one.problem === NOT_REPLICATING);
  return html`
    <h1>Needs attention</h1>
    ${cards.length > 0 && html`
      <p class="lead">Run the commands on the machine of ${status.site}, as root or as a member of CHEOPS_API_GROUP.</p>`}
    ${failure("the operations", operations)}${failure("the conflicts", conflicts)}${failure("the resources at risk", risks)}
    ${cards}
    ${cards.length === 0 && isKnown && html`
      <div class="card empty">
        <h2>${state("good", "Nothing needs attention")}</h2>
        <p>This view lists failed operations, conflicts, resources at risk, and alerts about sites, disks, clocks and certificates.</p>
      </div>`}`;
}
