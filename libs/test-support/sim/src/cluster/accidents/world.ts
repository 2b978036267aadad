/** The machines, the network and the clients of an accident scenario. */
import { Random, assertDefined } from '@conclave/base';
import type { BootstrapFlags } from '@conclave/recovery';
import { type Replica, memberProposal } from '@conclave/replica';
import { PutRequest, RequestField } from '@conclave/wire';
import { Coverage } from '../../coverage.js';
import { SimObjectStore } from '../archive/object-store.js';
import { linkOptions } from '../network/call-link.js';
import type { Connection } from '../network/connection.js';
import { Network } from '../network/network.js';
import { peerURL } from '../processes/member-settings.js';
import { HEALTHY_NETWORK } from '../scenario.js';
import { VirtualTime } from '../virtual-time.js';
import { Trace } from '../trace.js';
import { putRequest } from '../workload/requests.js';
import { AccidentChecker } from './accident-checker.js';
import { ARCHIVE_SETTINGS, type AccidentScenario, memberSettings } from './accident-scenario.js';
import { CachingClient } from './caching-client.js';
import { compactHistory } from './compaction-job.js';
import { Deployment } from './deployment.js';
import { TimelineTree } from './timeline-tree.js';
import { RevisionChecker } from './revision-checker.js';
import { Server, type ServerContext } from './server.js';

const SWEEP_MS = 500;
const TIMEOUT_MS = 1_000;

export class World {
  readonly scenario: AccidentScenario;
  readonly time = new VirtualTime();
  readonly coverage = new Coverage();
  readonly tree = new TimelineTree();
  readonly servers: Server[] = [];
  readonly checker: AccidentChecker;
  readonly trace: Trace;
  readonly network: Network;
  /** The cluster to which the accidents happen, and its machines. */
  readonly deployment: Deployment;
  readonly members: readonly Server[];
  readonly counts = { writes: 0, reads: 0 };
  readonly #revisions = new RevisionChecker(this.coverage);
  /** The first stays with a member until it stops, and the second also moves at random. */
  readonly #caches = [0, 1].map(() => new CachingClient(this.tree, this.coverage));
  readonly #connections = new Set<Connection>();
  readonly #random: Random;
  readonly #context: ServerContext;
  #addresses = 0n;

  constructor(scenario: AccidentScenario, print: ((line: string) => void) | null) {
    this.scenario = scenario;
    this.#random = new Random(scenario.seed ^ 0x5eed_0037);
    this.trace = new Trace(this.time, print);
    this.network = new Network(this.time, this.#random.fork(), HEALTHY_NETWORK);
    this.checker = new AccidentChecker(this);
    this.#context = this.newNetwork();
    const initialCluster = Array.from({ length: scenario.members }, (_, i) => ({
      name: `m${i + 1}`,
      peerURLs: [this.newAddress()],
    }));
    const archive = scenario.backup === 'none' ? null : this.#newArchive();
    this.deployment = new Deployment(0, scenario, initialCluster, archive);
    this.members = initialCluster.map(({ name, peerURLs }) =>
      this.add(name, this.deployment, { name, advertisePeerURLs: peerURLs, initialCluster }),
    );
    for (const server of this.members) server.start();
    this.#sweep();
  }

  newAddress(): string {
    return peerURL(++this.#addresses);
  }

  /** Returns a network with its own addresses. The archive is reachable from all of them. */
  newNetwork(): ServerContext {
    const { time, trace, network, coverage, tree } = this;
    const crashed = (_host: unknown, error: unknown): never => {
      throw error;
    };
    const context: ServerContext = {
      links: { network, time, connections: this.#connections, stamp: () => 0 },
      linkOptions: linkOptions(256 * 1024),
      hostPorts: { time, trace, crashed },
      settings: memberSettings(this.scenario),
      replaceDeadMs: this.scenario.replaceDeadMs,
      events: this.checker,
      trace,
      coverage,
      tree,
      acknowledged() {},
      at: (url) => this.servers.find((s) => s.context === context && s.url === url && s.host.isUp),
    };
    return context;
  }

  /** Adds a machine, which is off. */
  add(name: string, owner: Deployment, flags: BootstrapFlags, context = this.#context): Server {
    const server = new Server(context, name, owner, flags, this.#random.fork());
    this.servers.push(server);
    return server;
  }

  #newArchive(): SimObjectStore {
    return new SimObjectStore(ARCHIVE_SETTINGS, this.time, this.#random.fork(), {
      created: (host, name) => {
        this.trace.note(host.name, `uploads ${name}`);
        this.checker.uploaded(this.servers.find((one) => one.host === host) as Server, name);
      },
      deleted() {},
    });
  }

  #sweep(): void {
    for (const connection of this.#connections) connection.sweep();
    this.checker.poll();
    for (const server of this.servers) {
      if (server.member?.replica.published !== true) continue;
      if (server.context === this.#context) server.deployment.publish(server.member.replica);
      server.host.after(this.#random.below(100), () => this.#use(server));
    }
    this.time.after(SWEEP_MS, () => this.#sweep());
  }

  /** A client reads from the member, and sometimes writes to it. */
  #use(server: Server): void {
    const { member } = server;
    if (member === null) return;
    const { replica } = member;
    const startMs = this.time.nowMs;
    // A leader that has lost its quorum collects entries that are never committed.
    if (replica.isLeader && !this.checker.isServing(server)) this.#write(server, replica);
    replica.linearizableRead(TIMEOUT_MS, (error) => {
      if (error !== null) return;
      this.counts.reads++;
      this.checker.served(server, member, startMs);
      if (this.scenario.hasWatchers && this.members.includes(server)) {
        this.#caches.forEach((cache, i) =>
          cache.served(server, member, this.#random.chance(i / 20)),
        );
        if (this.#random.chance(0.03)) compactHistory(member, this.coverage);
      }
      if (replica.isLeader && this.#random.chance(this.scenario.writeChance))
        this.#write(server, replica);
    });
  }

  #write(server: Server, replica: Replica): void {
    const key = `write-${++this.counts.writes}.`;
    const put = memberProposal(RequestField.PUT, PutRequest.encode(putRequest(key, '')));
    replica.propose(put, TIMEOUT_MS, (outcome) => {
      if (!outcome.ok || !outcome.result.ok) return;
      this.trace.note(server.host.name, `acknowledges ${key}`);
      this.checker.acknowledged(server, key);
      const node = assertDefined(this.tree.writes.get(key), 'an acknowledged write was applied');
      const { revision } = outcome.result;
      const term = outcome.term + replica.machine.termOffset;
      this.#revisions.acknowledged({ deployment: server.deployment, node, revision, term });
    });
  }
}
