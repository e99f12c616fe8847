// The API's JSON, as far as the page reads it. This file is for the type checker, and is not served.
// A unit test holds each member to the records in agent/Api/Contracts.

interface Alert {
  name: string; severity: string; topic: string; peer?: string; summary: string; advice: string; commands: string[]; event?: string;
}

interface SiteEvent { name: string; severity: string; peer: string; summary: string; advice: string; commands: string[]; alerts: string[] }

interface Waiting { site: string; operations: number; oldestSeconds?: number; command: string }

interface Status {
  site: string; time: string; version: string; ok: boolean; summary: string; waiting: Waiting[]; alerts: Alert[];
  checks?: Checks; events?: SiteEvent[];
}

interface Checks { checked: number; unchecked: number; advice?: string }

interface Site {
  name: string; self: boolean; state: string; services: Record<string, string>;
  through?: string; reason?: string; heardSecondsAgo?: number | null; roundTripMs?: number; agentVersion?: string;
  disk?: string; notAnswering?: Record<string, string>; sentBytes?: number; receivedBytes?: number; drops?: number;
  roundTripsMs?: Record<string, number>; unreachable?: string[];
}

interface Sites { site: string; time: string; sites: Site[] }

/** A site with what the page works out: `tone` is "good", "idle", "warn" or "bad". */
interface ShownSite extends Site { tone: string; word: string; brief: string; note: string; traffic: string }

interface Replica {
  localId: string | null; localPath?: string; pendingOperations: number; state: string;
  removed?: boolean; notAllowed?: string; ownFields?: string[]; detail?: string; foundAt?: string;
}

interface Need { service: string; path: string; site?: string; away?: boolean }

interface Replicant {
  service: string; resource: string; path: string; metaId: string; operator: string; createdAt: string; replicas: Record<string, Replica>;
  shares?: Record<string, Record<string, number>>; takenOver?: string[]; movingTo?: string[]; rivals?: string[];
  finding?: Finding;
}

interface Finding { summary: string; wrong: string[]; advice?: string }

interface ReplicantDetail extends Replicant {
  needs: Need[]; neededBy: Need[]; moreNeededBy: boolean; operations: Operation[]; moreOperations: boolean;
}

interface Step { step: string; status?: number; answer?: string; waits?: string }

interface Operation {
  id: string; kind: string; service: string; replicant: string; request: string; origin: string; at: string; problem?: string;
  lapse?: string; sites: Record<string, Step>;
}

interface ConflictSide { value?: string; user: string; site: string; at: string }

interface Conflict {
  id: string; service: string; path: string; kind: string; field: string; reason: string; lost: ConflictSide; kept?: ConflictSide;
}

interface Loan { service: string; path: string; site: string }

interface AtRisk { service: string; path: string; reliesOn: Loan[] }

interface Replicants { replicants: Replicant[]; more: boolean }

interface Operations { operations: Operation[]; more: boolean }

interface Conflicts { conflicts: Conflict[]; more: boolean }

interface AtRisks { resources: AtRisk[]; more: boolean }

interface Wave {
  wave: string; state: string; sites: number; ready: number; working: number; failed: number; differs: number; notHeard: number; down: number;
}

interface Edition { edition: number; state: string; time: string; users: string; charts: string; sites: number; down: number; names: string[] }

interface FleetSite { site: string; state: string; detail: string; edition?: number; down?: boolean; waits?: string }

interface Fleet {
  name: string; service: string; labels: string; author: string; edition: number; state: string; reason: string;
  here?: FleetSite; waves?: Wave[]; sites?: FleetSite[]; editions?: Edition[];
}

interface Fleets { fleets: Fleet[] }

interface Plan { site?: string; local?: boolean; first?: Plan[]; all?: Plan[]; spread?: Plan[]; operator?: string }

interface ScopeMistake { error: string; column: number; found: string; expected: string }

interface ServiceTree { mode?: string }

interface Refusal { status: number; detail: string }

interface Latency { from: string; to: string; roundTripMs: number; state: string }

interface Speed { site: string; available: boolean; requests: number; failures: number; medianMs?: number }

interface Explanation {
  scope: string; service: string; site: string; plan: Plan | null; tree: Record<string, ServiceTree>;
  refusal?: Refusal; obstacle?: string; notes: string[]; latencies: Latency[]; speeds?: Speed[];
}

/** What is known of a URL. `data` is the last good response, that of `url`, and is out of date while there is an `error`. */
interface Polled<T> { data?: T; error?: string; problem?: string; at?: number; url?: string }

interface ViewProps { status: Status; query: URLSearchParams; isStale: boolean }
