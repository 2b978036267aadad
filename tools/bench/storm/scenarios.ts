/** The scenarios of the `storm` command. Their requests are in `client/fleet.go`. */
export const WORKLOADS: Readonly<Record<string, string>> = {
  writes: 'Writes of 4 KiB',
  gets: 'Gets',
  lists: 'Lists',
  watches: 'New watches',
  logins: 'Logins',
  connections: 'TLS connections',
  'http-writes': 'HTTP writes',
  'http-lists': 'HTTP lists',
};
export const PATHS: readonly string[] = ['members', 'gateway'];
export const SOURCES: readonly string[] = ['fleet', 'culprit'];

export type Scenario = ReturnType<typeof scenariosOf>[number];

export function scenariosOf(
  workloads: readonly string[] = Object.keys(WORKLOADS),
  paths = PATHS,
  sources = SOURCES,
) {
  return workloads.flatMap((workload) =>
    paths.flatMap((path) =>
      sources.map((source) => ({
        id: `${workload}.${path}.${source}`,
        title: `${WORKLOADS[workload]}, ${path}, ${source}`,
        workload,
        hasGateway: path === 'gateway',
        hasCulprit: source === 'culprit',
        // With authentication, etcd's proxy fails renewals, watches and health checks below its capacity.
        isConclaveOnly:
          workload.startsWith('http-') || (workload === 'logins' && path === 'gateway'),
      })),
    ),
  );
}
