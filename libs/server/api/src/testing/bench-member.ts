/**
 * A cluster in one process for benchmarks, with real files and RocksDB. Raft frames are encoded and
 * decoded, but use no sockets.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { NO_PROBE, Random, type Scheduler, assertDefined } from '@conclave/base';
import { SEGMENT_BYTES_DEFAULT } from '@conclave/log';
import {
  type KnownPeer,
  Member,
  type OpenedMember,
  SETTINGS_DEFAULT,
  newClusterLog,
  memberOptions,
  openMember,
} from '@conclave/member';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { MemberDirectory } from '@conclave/storage';
import { LocalNetwork, MemoryBlobStore, localPorts } from '@conclave/testkit';

const OPTIONS = memberOptions({ ...SETTINGS_DEFAULT, quotaBytes: 0 }, '3.6.0');

const CLOCK = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const SCHEDULER: Scheduler = { yieldTo: (task) => void setImmediate(task) };
const fatal = (message: string): never => {
  throw new Error(message);
};

/** A running cluster with an elected leader. */
export class BenchCluster {
  readonly members: Member[] = [];
  readonly #homes: MemberDirectory[] = [];
  readonly #network = new LocalNetwork(SCHEDULER);
  readonly #directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-put-path-'));
  #timer: NodeJS.Timeout | null = null;

  static async start(members: number): Promise<BenchCluster> {
    const cluster = new BenchCluster();
    const initialMembers = Array.from({ length: members }, (_, i) => ({
      id: BigInt(i + 1),
      name: `m${i + 1}`,
      peerURLs: [`http://127.0.0.1:${2_001 + i}`],
    }));
    for (const { id } of initialMembers) await cluster.#start(id, initialMembers);
    cluster.#timer = setInterval(() => setImmediate(() => cluster.#beat()), 10);
    await cluster.until(() => cluster.members.some((m) => m.replica.isLeader));
    const { leader } = cluster;
    await cluster.until(() => leader.replica.published);
    return cluster;
  }

  get leader(): Member {
    return assertDefined(
      this.members.find((member) => member.replica.isLeader),
      'the cluster has a leader',
    );
  }

  async until(check: () => boolean): Promise<void> {
    while (!check()) await new Promise((resolve) => setTimeout(resolve, 20));
  }

  async stop(): Promise<void> {
    if (this.#timer !== null) clearInterval(this.#timer);
    for (const member of this.members) {
      await new Promise<void>((resolve) => member.close(resolve));
      await new Promise<void>((resolve) => member.replica.stop(resolve));
      await new Promise((resolve) => member.replica.engine.close(resolve));
    }
    for (const home of this.#homes) await home.close();
    fs.rmSync(this.#directory, { recursive: true });
  }

  #beat(): void {
    this.#network.sweep();
    for (const member of this.members) member.poll();
  }

  async #start(id: bigint, initialMembers: readonly KnownPeer[]): Promise<void> {
    const home = await MemberDirectory.open(path.join(this.#directory, String(id)));
    this.#homes.push(home);
    const ports = { scheduler: SCHEDULER, probe: NO_PROBE, fatal };
    const opened = await new Promise<OpenedMember>((resolve, reject) =>
      openMember(
        home,
        {
          identity: { clusterId: 77n, memberId: id, incarnation: id },
          initialLog: newClusterLog(initialMembers),
        },
        {
          logSegmentBytes: SEGMENT_BYTES_DEFAULT,
          store: {},
          featureSupported: FEATURE_SUPPORTED,
        },
        ports,
        (failure, member) => (member === null ? reject(failure) : resolve(member)),
      ),
    );
    const random = new Random(Number(id));
    const peerFiles = new MemoryBlobStore(SCHEDULER);
    const given = { ...ports, clock: CLOCK, random, peerFiles, known: initialMembers };
    this.members.push(new Member(opened, OPTIONS, localPorts(id, this.#network, given)));
  }
}
