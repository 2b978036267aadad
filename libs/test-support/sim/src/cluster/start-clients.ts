/** Starts the clients that a scenario calls for. */
import type { WatchRecord } from './checkers/history.js';
import type { LeaseRecord } from './checkers/lease.js';
import type { GuestWatchEvent } from './checkers/permissions.js';
import type { QueueObservation } from './checkers/queue.js';
import { type Endpoint, SimGateway } from './processes/gateway.js';
import type { Scenario } from './scenario.js';
import type { SimClient } from './workload/client.js';
import { AuthAdmin, GUEST, Guest, readGuestKeys } from './workload/guest.js';
import { LeaseClient } from './workload/lease-client.js';
import { LockClient, type LockRecord } from './workload/lock-client.js';
import { Operator, type OperatorContext } from './workload/operator.js';
import { PrefixQuotaClient } from './workload/prefix-quota-client.js';
import { QuotaClient } from './workload/quota-client.js';
import { V2Client } from './workload/v2-client.js';
import { WatchClient } from './workload/watch-client.js';
import { Worker } from './workload/worker.js';

/** Extra watch clients in scenarios where many clients watch the same range. */
const SHARED_WATCH_CLIENTS = 5;

/** The parts of `Cluster` that create clients and collect their records. */
interface WorkloadContext extends OperatorContext {
  readonly scenario: Scenario;
  readonly electionMs: number;
  readonly watchClients: WatchClient[];
  readonly watchRecords: WatchRecord[];
  readonly leaseRecords: LeaseRecord[];
  readonly lockRecords: LockRecord[];
  readonly queueObservations: QueueObservation[];
  readonly guestEvents: GuestWatchEvent[];
  operator: Operator | null;
  newClient(name: string, accepts: (endpoint: Endpoint) => boolean, user?: string): SimClient;
}

export function startClients(cluster: WorkloadContext): void {
  const { scenario } = cluster;
  const accepts = (endpoint: Endpoint): boolean => isAllowed(scenario, endpoint);
  for (let i = 1; i <= scenario.workers; i++) {
    new Worker(cluster.newClient(`c${i}`, accepts), scenario.work);
  }
  const sharesWatches = (scenario.crowdBytes ?? 0) > 0;
  const watch = {
    prefixes: sharesWatches ? ['r/'] : ['r/', 'n/', 'u/', 'l/', 'lock/'],
    watchersMax: 3,
    stallChance: scenario.readerStallChance,
    stallMs: 6_000,
    fragmentBytesMax: scenario.member.fragmentBytesMax,
  };
  for (let i = 1; i <= scenario.watchers + (sharesWatches ? SHARED_WATCH_CLIENTS : 0); i++) {
    const client = cluster.newClient(`w${i}`, accepts);
    cluster.watchClients.push(new WatchClient(client, watch, cluster.watchRecords));
  }
  const minTtl = Math.ceil((1.5 * cluster.electionMs) / 1_000);
  for (let i = 1; i <= scenario.leases; i++) {
    new LeaseClient(cluster.newClient(`l${i}`, accepts), minTtl, cluster.leaseRecords);
  }
  for (let i = 1; i <= scenario.lockers; i++) {
    new LockClient(cluster.newClient(`k${i}`, accepts), cluster.lockRecords);
  }
  if ((scenario.member.quotaBytes ?? 0) > 0) new QuotaClient(cluster.newClient('q1', accepts));
  if (scenario.changesRights === true) {
    new AuthAdmin(cluster.newClient('warden', accepts), () => {
      new Guest(cluster.newClient(GUEST, accepts, GUEST), cluster.guestEvents);
      if (scenario.gateways === 0) return;
      const isGateway = (endpoint: Endpoint): boolean => endpoint instanceof SimGateway;
      readGuestKeys(cluster.newClient(`${GUEST}-reader`, isGateway, GUEST));
      readGuestKeys(cluster.newClient('root-reader', isGateway));
    });
  }
  const operator = {
    changesMembers: scenario.changesMembers,
    movesLeader: scenario.movesLeader,
    movesMembers: scenario.movesMembers === true,
    membersMin: Math.min(2, scenario.members),
    membersMax: Math.max(3, scenario.members),
    paceMs: scenario.operatorPaceMs,
  };
  if (operator.changesMembers || operator.movesLeader || operator.movesMembers) {
    const nextId = BigInt(scenario.members + 1);
    cluster.operator = new Operator(cluster.newClient('o1', accepts), operator, cluster, nextId);
  }
  for (let i = 1; i <= (scenario.v2Clients ?? 0); i++) {
    new V2Client(cluster.newClient(`v${i}`, accepts), cluster.queueObservations);
  }
  if (scenario.prefixQuotas === true) {
    for (const name of ['pq1', 'pq2']) new PrefixQuotaClient(cluster.newClient(name, accepts));
  }
}

function isAllowed({ access }: Scenario, endpoint: Endpoint): boolean {
  if (access === 'both') return true;
  return (access === 'gateways') === endpoint instanceof SimGateway;
}
