/** The scenarios of the `storm` command. Their requests are in `client/fleet.go`. */
export const WORKLOADS: Readonly<Record<string, string>> = {
  writes: 'Writes of 4 KiB',
  gets: 'Gets',
  lists: 'Lists',
  'distinct-lists': 'Distinct lists',
  watches: 'New watches',
  logins: 'Logins',
  connections: 'TLS connections',
  'http-writes': 'HTTP writes',
  'http-gets': 'HTTP gets',
  'http-watches': 'New event streams',
  'http-lists': 'HTTP lists',
  'gateway-restart': 'Reconnections with TLS and passwords',
  'member-restart': 'Restart of a busy member',
};
export const DEFAULT_PATHS: readonly string[] = ['members', 'gateway'];
export const PATHS: readonly string[] = [...DEFAULT_PATHS, 'endpoints', 'haproxy'];
export const SOURCES: readonly string[] = ['fleet', 'culprit'];

export interface Scenario {
  readonly id: string;
  readonly title: string;
  /** The name of the request in `client/fleet.go`. */
  readonly workload: string;
  readonly services: number;
  readonly multiples: readonly number[];
  readonly hasGateway: boolean;
  /** Clients connect to HAProxy, in front of the gateway. */
  readonly hasHaproxy: boolean;
  /** Each client has all members as its endpoints. */
  readonly hasAllEndpoints: boolean;
  readonly hasCulprit: boolean;
  readonly hasTls: boolean;
  readonly hasAuth: boolean;
  /** Each step kills and restarts the gateway, or else a follower. */
  readonly hasRestart: boolean;
  readonly isConclaveOnly: boolean;
}

/** In these workloads, a restart causes the storm. Each has one path and one source. */
const RESTARTS: Readonly<Record<string, Scenario>> = {
  'gateway-restart': {
    ...scenarioOf('gateway-restart', 'gateway', 'fleet'),
    workload: 'gets',
    services: 2_000,
    multiples: [0.1],
    hasTls: true,
    hasAuth: true,
    hasRestart: true,
    isConclaveOnly: true,
  },
  'member-restart': {
    ...scenarioOf('member-restart', 'members', 'fleet'),
    workload: 'writes',
    multiples: [0.6],
    hasRestart: true,
  },
};

function scenarioOf(workload: string, path: string, source: string): Scenario {
  return {
    id: `${workload}.${path}.${source}`,
    title: `${WORKLOADS[workload]}, ${path}, ${source}`,
    workload,
    services: 300,
    multiples: [0.5, 1, 2, 4, 10],
    hasGateway: path === 'gateway' || path === 'haproxy',
    hasHaproxy: path === 'haproxy',
    hasAllEndpoints: path === 'endpoints',
    hasCulprit: source === 'culprit',
    hasTls: workload === 'connections',
    hasAuth: workload === 'logins',
    hasRestart: false,
    isConclaveOnly:
      workload.startsWith('http-') ||
      path === 'haproxy' ||
      // With authentication, etcd's proxy fails renewals, watches and health checks below its capacity.
      (workload === 'logins' && path === 'gateway'),
  };
}

/** The additional paths need gRPC, and HAProxy also needs plaintext. */
function isSupported({ workload, hasHaproxy, hasAllEndpoints, hasTls }: Scenario): boolean {
  if (workload.startsWith('http-')) return !hasHaproxy && !hasAllEndpoints;
  return !(hasHaproxy && hasTls);
}

export function scenariosOf(
  workloads: readonly string[] = Object.keys(WORKLOADS),
  paths = PATHS,
  sources = SOURCES,
): Scenario[] {
  return workloads
    .flatMap(
      (workload) =>
        RESTARTS[workload] ??
        paths.flatMap((path) => sources.map((source) => scenarioOf(workload, path, source))),
    )
    .filter(isSupported);
}
