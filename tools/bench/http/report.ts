/** The jobs and the table of the `http` command. */
import { CONSUL } from '../consul.js';
import { SUMMARY_PAGE, cell, head, hundredths, row, tablePublication, whole } from '../page.js';
import { OURS, type Point, type Results, figureOf, peerOf, ratioOf } from '../results.js';

/** `name` is a job of `../client/http.go`. */
export const JOBS = {
  get: { title: 'Get', name: 'get', callers: 1 },
  gets: { title: 'Get', name: 'get', callers: 64 },
  'get-large': { title: 'Get 100 kB', name: 'get-large', callers: 8 },
  list: { title: 'List 50 keys', name: 'list', callers: 8 },
  'list-all': { title: 'List 20,000 keys', name: 'list-all', callers: 1 },
  'list-json': { title: 'List 20,000 JSON values', name: 'list-json', callers: 1 },
  put: { title: 'Put', name: 'put', callers: 1 },
  puts: { title: 'Put', name: 'put', callers: 64 },
  txn: { title: 'Transaction of 4 puts', name: 'txn', callers: 16 },
  register: { title: 'Register and leave', name: 'register', callers: 16 },
  lock: { title: 'Lock and release', name: 'lock', callers: 1 },
  locks: { title: 'Lock and release', name: 'lock', callers: 16 },
  // It is last, because Consul can be busy for a long time afterward.
  'put-large': { title: 'Put 100 kB', name: 'put-large', callers: 4 },
} as const;

export const SECURITIES = ['plain', 'secure'] as const;
export const GATEWAY = 'Gateway';

export const HTTP = tablePublication('http', SUMMARY_PAGE, table);

export function table(results: Pick<Results, 'scenarios'>, baseline = CONSUL): string[] {
  const etcd = peerOf(results) ?? 'etcd';
  const ratio = (point: Point | undefined, system: string, base: string, figure = 'perSecond') =>
    cell(ratioOf(point, { system, figure }, { system: base, figure }), hundredths);
  const rows = Object.entries(JOBS).flatMap(([id, { title, callers }]) => {
    const [plain, secure] = SECURITIES.map((one) => results.scenarios[`${id}.${one}`]?.[0]);
    if (plain === undefined && secure === undefined) return [];
    const rate = figureOf(plain, OURS, 'perSecond');
    return row(
      `${title}, ${callers}`,
      rate === null ? '' : whole(rate.median),
      ratio(plain, OURS, baseline),
      ratio(plain, OURS, baseline, 'cpuUs'),
      ratio(plain, GATEWAY, baseline),
      ratio(secure, OURS, baseline),
      ratio(plain, OURS, etcd),
    );
  });
  const columns = ['Per second', `Rate ÷ ${baseline}`, `CPU ÷ ${baseline}`];
  const others = ['Rate ratio through a gateway', 'Rate ratio with TLS and a password'];
  return [...head('Job, callers', ...columns, ...others, `Rate ÷ ${etcd}`), ...rows];
}
