/** The `http` command: the plain HTTP API at a gateway, compared with etcd's JSON API at its leader. */
import { randomBytes } from 'node:crypto';
import { loadavg } from 'node:os';
import { type Options, UsageError, defineCommand, log } from '../../command.js';
import { Cluster, SERVER_FLAGS, conclaveProgram, etcdProgram } from '../cluster.js';
import {
  type Publication,
  RESULT_FLAGS,
  cell,
  digits,
  figuresText,
  head,
  hundredths,
  machineLine,
  measureOrPublish,
  paragraphs,
  row,
  whole,
} from '../page.js';
import { cpuMeter, residentMib } from '../resource-usage.js';
import {
  type Figures,
  GATEWAY,
  type Point,
  type Results,
  type ResultsFile,
  figureOf,
  peerOf,
  ratioOf,
} from '../results.js';
import { type HttpLoad, httpRequest, runLoad } from './http-load.js';
import { SubscriberLoad } from './subscribers.js';

const FLAGS = {
  peer: ['', 'The etcd program to compare with'],
  rounds: [5, 'Rounds, which alternate between the variants'],
  seconds: [2, 'Duration of one measurement'],
  clients: [100, 'Connections, each with one request in flight'],
  subscribers: [10_000, 'Subscribers of one prefix; needs as many file descriptors'],
  memoryMib: [640, 'The memory limit of the gateway that serves the subscribers'],
  ...SERVER_FLAGS,
  ...RESULT_FLAGS,
} as const;
type HttpOptions = Options<typeof FLAGS>;

const KEYS = Array.from({ length: 1_000 }, (_, i) => `bench/${i}`);
const VALUE = randomBytes(128).toString('hex');
/** The JIT compiler needs a number of requests, however long they take. */
const WARM_UP_REQUESTS = 20_000;
const OPERATIONS = ['Writes', 'Reads'] as const;
type Loads = Record<(typeof OPERATIONS)[number], HttpLoad>;

export const HTTP: Publication<Point> = {
  name: 'http',
  sections: (all) => [{ marker: 'http', lines: paragraphs(machineLine(all), tables(all)) }],
};

export const http = defineCommand('Measure the plain HTTP API', FLAGS, (options) =>
  measureOrPublish(HTTP, options, async (file) => {
    if (options.peer === '') throw new UsageError('--peer is required');
    await compareRates(options, file);
    await measureSubscribers(options, file);
    return tables(file.results);
  }),
);

function plainLoads(url: string): Loads {
  const all = (method: string, body = ''): Buffer[] =>
    KEYS.map((key) => httpRequest(method, `/api/keys/${key}`, body));
  return {
    Writes: { url, requests: all('PUT', VALUE), expected: 'ETag' },
    Reads: { url, requests: all('GET'), expected: VALUE },
  };
}

function jsonLoads(url: string): Loads {
  const all = (method: string, fields = {}): Buffer[] =>
    KEYS.map((key) => {
      return httpRequest('POST', `/v3/kv/${method}`, JSON.stringify({ key: btoa(key), ...fields }));
    });
  return {
    Writes: { url, requests: all('put', { value: btoa(VALUE) }), expected: '"revision"' },
    Reads: { url, requests: all('range'), expected: btoa(VALUE) },
  };
}

function record(file: ResultsFile, id: string, x: number, system: string, figures: Figures): void {
  log(`${id}, ${system}: ${figuresText(figures)}`);
  file.record(id, { x }, system, figures);
}

/** Round 0 is a warm-up. */
function compareRates(options: HttpOptions, file: ResultsFile): Promise<void> {
  const { rounds, seconds, clients } = options;
  return Cluster.run(conclaveProgram(options), { members: 3, gateways: 1 }, (ours) =>
    Cluster.run(etcdProgram(options), { members: 3 }, async (etcd) => {
      const systems = [
        [GATEWAY, ours, plainLoads(ours.harness.gateways[0]!.clientUrl)],
        [etcd.program.name, etcd, jsonLoads((await etcd.leadership()).leader.clientUrl)],
      ] as const;
      for (const operation of OPERATIONS) {
        for (let round = 0; round <= rounds; round++) {
          for (const [name, { harness }, loads] of round % 2 ? systems : systems.toReversed()) {
            const servers = [...harness.members, ...harness.gateways];
            const cpu = cpuMeter(servers.map(({ process }) => process.pid));
            const count = round === 0 ? WARM_UP_REQUESTS : 0;
            const startMs = performance.now();
            const rate = await runLoad(loads[operation], clients, seconds, count);
            const cpuMicros = (1e9 * cpu()) / (rate * (performance.now() - startMs));
            const figures = { rate, cpuMicros, load: loadavg()[0]! };
            if (round > 0) record(file, operation, clients, name, figures);
          }
        }
      }
    }),
  );
}

function measureSubscribers(options: HttpOptions, file: ResultsFile): Promise<void> {
  const { rounds, subscribers, memoryMib } = options;
  const gatewayFlags = (): string[] => [`--memory-limit=${memoryMib}MiB`];
  const setup = { members: 3, gateways: 1, gatewayFlags };
  return Cluster.run(conclaveProgram(options), setup, async ({ harness }) => {
    const { clientUrl, process: gateway } = harness.gateways[0]!;
    const load = new SubscriberLoad(clientUrl, gateway.pid, harness.members[0]!.clientUrl);
    try {
      const idleMib = residentMib(gateway.pid);
      await load.subscribe(subscribers);
      const subscribedMib = residentMib(gateway.pid);
      for (let round = 0; round < rounds; round++) {
        for (const hasStalled of round % 2 ? [true, false] : [false, true]) {
          const figures = { ms: await load.deliveryMs(hasStalled) };
          record(file, 'delivery', subscribers, hasStalled ? 'stalled' : 'none', figures);
        }
      }
      const peakMib = residentMib(gateway.pid, 'VmHWM');
      record(file, 'memory', subscribers, GATEWAY, {
        idleMib,
        subscribedMib,
        peakMib,
        limitMib: memoryMib,
      });
    } finally {
      load.close();
    }
  });
}

function tables(results: Results): string[] {
  const peer = peerOf(results) ?? 'etcd';
  const point = (id: string): Point | undefined => results.scenarios[id]?.[0];
  const compared = (title: string, id: string, figure: string, [one, base] = [GATEWAY, peer]) => {
    const ratio = ratioOf(point(id), { system: one!, figure }, { system: base!, figure });
    const cells = [one!, base!].map((system) => cell(figureOf(point(id), system, figure), digits));
    return row(title, ...cells, cell(ratio, hundredths));
  };
  const memory = (figure: string): string =>
    cell(figureOf(point('memory'), GATEWAY, figure), whole);
  const load = cell(figureOf(point('Writes'), GATEWAY, 'load'), digits);
  return paragraphs(
    [`Load average during the writes, including the benchmark: ${load}.`],
    [
      ...head(`${point('Reads')?.x} clients`, GATEWAY, `${peer}, JSON`, 'Ratio'),
      ...OPERATIONS.flatMap((id) => [
        compared(`${id} per second`, id, 'rate'),
        compared(`${id}: CPU time of the servers (µs each)`, id, 'cpuMicros'),
      ]),
    ],
    [
      ...head(`${whole(point('delivery')?.x ?? 0)} subscribers`, 'One stalled', 'None', 'Ratio'),
      compared('From a write until all have received it (ms)', 'delivery', 'ms', [
        'stalled',
        'none',
      ]),
    ],
    [
      `The gateway took ${memory('idleMib')} MiB without subscribers, ${memory('subscribedMib')} MiB once all were connected, ` +
        `and at most ${memory('peakMib')} MiB of its limit of ${memory('limitMib')} MiB.`,
    ],
  );
}
