/** The table of the `workloads` command. */
import { SUMMARY_PAGE, cell, head, hundredths, row, tablePublication, whole } from '../page.js';
import { OURS, type Point, type Results, figureOf, peerOf, ratioOf } from '../results.js';

/** The keys are those of `../client/workloads.go`. */
export const WORKLOAD_TITLES = {
  lock: 'Share a lock',
  swap: 'Swap and watch 40 KB',
  register: 'Register, list and leave',
  visit: 'Connect, read, write and exit',
};
export const SECURITY_TITLES = { plain: 'None', secure: 'TLS and password' };
const PATH_TITLES = { members: 'Members', gateway: 'Gateway', new: 'New members' };

export const WORKLOADS = tablePublication('workloads', SUMMARY_PAGE, table);

export function table(results: Pick<Results, 'scenarios'>, baseline?: string): string[] {
  const peer = baseline ?? peerOf(results) ?? 'etcd';
  const cells = (point: Point): string[] => [
    ...[OURS, peer].map((system) => {
      const rate = figureOf(point, system, 'perSecond');
      if (rate !== null) return whole(rate.median);
      return system in point.runs ? 'failed' : '';
    }),
    ...['perSecond', 'cpuMs'].map((figure) =>
      cell(ratioOf(point, { system: OURS, figure }, { system: peer, figure }), hundredths),
    ),
  ];
  const rows = Object.entries(WORKLOAD_TITLES).flatMap(([workload, title]) =>
    Object.entries(SECURITY_TITLES)
      .flatMap(([security, securityTitle]) =>
        Object.entries(PATH_TITLES).flatMap(([path, pathTitle]) => {
          const point = results.scenarios[`${workload}.${security}.${path}`]?.[0];
          return point === undefined ? [] : [[securityTitle, pathTitle, ...cells(point)]];
        }),
      )
      .map((all, i) => row(i === 0 ? title : '', ...all)),
  );
  const rates = [OURS, peer].map((system) => `${system}, per second`);
  return [...head('Workload', 'Security', 'Servers', ...rates, 'Rate ratio', 'CPU ratio'), ...rows];
}
