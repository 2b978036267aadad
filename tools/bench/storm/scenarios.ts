/** The scenarios of the `storm` command. Their requests are in `client/fleet.go`. */
export const WORKLOADS: Readonly<Record<string, string>> = {
  writes: 'Writes of 4 KiB',
  gets: 'Gets',
  lists: 'Lists',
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
export const PATHS: readonly string[] = ['members', 'gateway'];
export const SOURCES: readonly string[] = ['fleet', 'culprit'];

export interface Scenario {
  readonly id: string;
  readonly title: string;
  /** The name of the request in `client/fleet.go`. */
  readonly workload: string;
  readonly services: number;
  readonly multiples: readonly number[];
  readonly hasGateway: boolean;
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
    hasGateway: path === 'gateway',
    hasCulprit: source === 'culprit',
    hasTls: workload === 'connections',
    hasAuth: workload === 'logins',
    hasRestart: false,
    // With authentication, etcd's proxy fails renewals, watches and health checks below its capacity.
    isConclaveOnly: workload.startsWith('http-') || (workload === 'logins' && path === 'gateway'),
  };
}

export function scenariosOf(
  workloads: readonly string[] = Object.keys(WORKLOADS),
  paths = PATHS,
  sources = SOURCES,
): Scenario[] {
  return workloads.flatMap(
    (workload) =>
      RESTARTS[workload] ??
      paths.flatMap((path) => sources.map((source) => scenarioOf(workload, path, source))),
  );
}
