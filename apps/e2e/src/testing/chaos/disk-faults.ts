/**
 * Injects disk and clock faults (tools/fault-injection, through LD_PRELOAD), and fills the file
 * system. A member is restarted with the shim, suffers the fault, and is restarted without it.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '@conclave/wire';
import { LeaseService, MaintenanceService } from '@conclave/wire';
import type { MemberSlot } from '../cluster/cluster.js';
import { type FaultInjector, pickMember } from './faults.js';
import type { ChaosCluster } from './chaos-cluster.js';
import { percentile } from '../cluster/load.js';
import { tool, until } from '../process.js';
import { RawClient } from '../clients/raw-client.js';

const HIT_MS = 15_000;
const FAILED_LINE = /disk-faults: the disk fails.*(?=\n)/;
/** These hold none of the member's data, so it may continue if it cannot write them. */
const OPTIONAL_FILE = /\/member\/(trail|lock|peers$|peers\/(events|addresses))/;
const STALL_MS = 8_000;
const STALL_LEASE_TTL = 5;
const KIB = 1024;

/** Builds the LD_PRELOAD shims. If the build fails, `missing` holds the reason. */
export class Shims {
  readonly directory = mkdtempSync(join(tmpdir(), 'conclave-shims-'));
  readonly disk: string;
  readonly clock: string;
  readonly missing: string | null;

  constructor() {
    const [disk, clock] = (['disk', 'clock'] as const).map((kind) => {
      const output = join(this.directory, `${kind}.so`);
      const args = [...tool('fault-injection/build.ts'), output, kind];
      return { output, ran: spawnSync(process.execPath, args, { encoding: 'utf8' }) };
    });
    this.disk = disk?.output ?? '';
    this.clock = clock?.output ?? '';
    const failed = [disk, clock].find((built) => built?.ran.status !== 0);
    this.missing = failed === undefined ? null : (failed?.ran.stderr ?? 'no shim').trim();
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

async function restart(
  chaos: ChaosCluster,
  m: MemberSlot,
  environment: Readonly<Record<string, string>>,
): Promise<void> {
  await m.process.stop('SIGKILL');
  chaos.cluster.startMember(m, [], environment);
}

/** Makes a member's writes or syncs fail. The member must exit promptly. */
export function diskError(shims: Shims, errno: 'EIO' | 'ENOSPC', isShort: boolean): FaultInjector {
  return async (chaos) => {
    const { random } = chaos;
    const { m } = await pickMember(chaos);
    const sinceMs = chaos.mark();
    // The log is opened with O_DSYNC, so explicit sync calls are rare.
    const calls = isShort ? 'write' : random.pick(['write', 'sync', 'write,sync']);
    const passing = calls === 'sync' ? 8 : random.chance(0.2) ? 20 : 400;
    await restart(chaos, m, {
      LD_PRELOAD: shims.disk,
      FAULT_PATH: m.dataDir,
      // RocksDB's info log is never read, so errors in writing it are harmless.
      FAULT_EXCEPT: '/LOG',
      FAULT_CALLS: calls,
      FAULT_AFTER: String(random.below(passing)),
      FAULT_ERRNO: errno,
      ...(random.chance(0.3) ? { FAULT_TIMES: '1' } : {}),
      ...(isShort ? { FAULT_SHORT: String(1 + random.below(6_000)) } : {}),
    });
    const { process: hit } = m;
    const failure = (): string | undefined => FAILED_LINE.exec(hit.output)?.[0];
    // On a busy machine, the member may not reach the failing call in time.
    await until('the fault', () => failure() !== undefined, HIT_MS).catch(() => undefined);
    const line = failure();
    if (line === undefined || OPTIONAL_FILE.test(line)) await hit.stop('SIGKILL');
    else {
      await until(`${m.name} exits after "${line}"`, () => hit.exit !== null);
      if (hit.exit?.code === 0) throw new Error(`${m.name} exited with 0 after a disk failure`);
    }
    chaos.cluster.startMember(m);
    await chaos.waitForWrites(sinceMs, `disk ${errno}`);
  };
}

/** Simulates a power loss in one member, or in all members at once. */
export function powerLoss(shims: Shims): FaultInjector {
  return async (chaos) => {
    const { random, cluster } = chaos;
    const all = random.chance(0.4);
    const victims = all ? [...cluster.members] : [(await pickMember(chaos)).m];
    const lossFile = join(shims.directory, `loss-${random.uint32()}`);
    for (const m of victims) {
      await restart(chaos, m, {
        LD_PRELOAD: shims.disk,
        FAULT_PATH: m.dataDir,
        POWER_LOSS_AFTER: all ? '1000000000' : String(10 + random.below(500)),
        POWER_LOSS_SEED: String(random.uint32() >>> 1),
        POWER_LOSS_FILE: lossFile,
      });
    }
    await pause(1_500 + random.below(3_000));
    writeFileSync(lossFile, '');
    for (const m of victims) {
      const exit = await m.process.ended;
      if (exit.code !== 137)
        throw new Error(`${m.name} exited before the power loss: ${m.process.output}`);
    }
    rmSync(lossFile);
    const backMs = chaos.mark();
    for (const m of victims) cluster.startMember(m);
    await chaos.waitForWrites(backMs, all ? 'power back everywhere' : 'power lost in one');
  };
}

/** Slows the leader's disk and reports the write latency. */
export function slowDisk(shims: Shims, delayMs = 200): FaultInjector {
  return async (chaos) => {
    const { cluster } = chaos;
    const m = chaos.random.pick(cluster.members);
    chaos.mark();
    await pause(3_000);
    const healthyMs = percentile(chaos.ackTimesMs, 0.99);
    await restart(chaos, m, {
      LD_PRELOAD: shims.disk,
      FAULT_PATH: m.dataDir,
      FAULT_DELAY_MS: String(delayMs),
    });
    await chaos.ready();
    await moveLeader(chaos, m).catch(() => undefined);
    const was = (await cluster.leader())?.name;
    chaos.mark();
    await pause(15_000);
    const early = chaos.ackTimesMs;
    chaos.mark();
    await pause(5_000);
    const late = percentile(chaos.ackTimesMs, 0.99);
    const is = (await cluster.leader())?.name;
    chaos.notes.push(
      `disk of ${m.name} +${delayMs} ms, led by ${was} then ${is}: put p99 healthy ` +
        `${healthyMs.toFixed(0)} ms, first 15 s ${percentile(early, 0.99).toFixed(0)} ms, then ` +
        `${late.toFixed(0)} ms`,
    );
    await restart(chaos, m, {});
  };
}

/**
 * The leader's disk blocks every write for longer than a lease's TTL. The member must keep serving health
 * checks, serializable reads and keepalives. It must step down unless it is the only member.
 */
export function diskStall(shims: Shims): FaultInjector {
  return async (chaos) => {
    const { cluster } = chaos;
    const m = chaos.random.pick(cluster.members);
    const stallFile = join(shims.directory, `stall-${chaos.random.uint32()}`);
    const environment = { LD_PRELOAD: shims.disk, FAULT_PATH: m.dataDir };
    await restart(chaos, m, { ...environment, FAULT_STALL_FILE: stallFile });
    await chaos.ready();
    await until(`${m.name} leads`, async () => {
      await moveLeader(chaos, m).catch(() => undefined);
      return (await cluster.leader()) === m;
    });
    const client = new RawClient(m.clientUrl, { deadlineMs: STALL_MS / 2 });
    const { ID } = await client.leaseGrant(0n, STALL_LEASE_TTL);
    const sinceMs = chaos.mark();
    writeFileSync(stallFile, '');
    try {
      while (performance.now() - sinceMs < STALL_MS) {
        await expectServing(m, client, ID);
        await pause(250);
      }
      const { leader, header, errors } = await client.status();
      if (!errors.includes('conclave: the disk has stalled')) {
        throw new Error(`the status of ${m.name} does not report the stall`);
      }
      const leads = leader === header?.memberId;
      if (leads !== (cluster.members.length === 1)) {
        throw new Error(`${m.name} ${leads ? 'still leads' : 'stepped down'} with a stalled disk`);
      }
      if (!leads) await expectGatewaysAvoid(chaos, sinceMs);
      rmSync(stallFile);
      await chaos.waitForWrites(chaos.mark(), 'disk resumed');
      await expectServing(m, client, ID);
    } finally {
      rmSync(stallFile, { force: true });
      client.close();
    }
  };
}

/** Writes succeed again, and no gateway keeps its watch on the stalled member. */
async function expectGatewaysAvoid(chaos: ChaosCluster, sinceMs: number): Promise<void> {
  await chaos.waitForWrites(sinceMs + 100, 'disk stalled');
  const { head } = chaos.checker;
  const atGateways = chaos.watches.filter((w) =>
    chaos.cluster.gateways.some((g) => g.name === w.name),
  );
  await until('watches at gateways advance', () => atGateways.every((w) => w.revision > head));
}

async function expectServing(m: MemberSlot, client: RawClient, ID: bigint): Promise<void> {
  const live = await fetch(`${m.clientUrl}/livez`, { signal: AbortSignal.timeout(STALL_MS / 2) });
  if (!live.ok) throw new Error(`/livez of ${m.name}: ${await live.text()}`);
  await client.range({ key: Uint8Array.of(1), serializable: true });
  const stream = client.streamBytes(LeaseService.leaseKeepAlive.path);
  const timer = setTimeout(() => stream.cancel(), STALL_MS / 2);
  stream.end(LeaseKeepAliveRequest.encode({ ID }));
  const [response] = (await stream.toArray().finally(() => clearTimeout(timer))) as Uint8Array[];
  if (response === undefined || LeaseKeepAliveResponse.decode(response).TTL <= 0) {
    throw new Error(`a lease that was being renewed at ${m.name} has expired`);
  }
}

async function moveLeader(chaos: ChaosCluster, to: MemberSlot): Promise<void> {
  const leader = await chaos.cluster.leader();
  if (leader === null || leader === to) return;
  const [client, target] = [new RawClient(leader.clientUrl), new RawClient(to.clientUrl)];
  try {
    const targetID = (await target.status()).header?.memberId ?? 0n;
    await client.call(MaintenanceService.moveLeader, { targetID });
  } finally {
    client.close();
    target.close();
  }
}

/** Fills the first member's file system (256 MiB, mounted by the runner), then frees the space. */
export const fullFileSystem: FaultInjector = async (chaos) => {
  const m = chaos.cluster.members[0] as MemberSlot;
  const ballast = join(m.dataDir, 'ballast');
  const sinceMs = chaos.mark();
  const { bavail, bsize } = statfsSync(m.dataDir);
  const leave = chaos.random.below(128 * KIB);
  const bytes = Math.max(0, bavail * bsize - leave);
  try {
    writeFileSync(ballast, new Uint8Array(bytes));
    const { process: hit } = m;
    const ended = await until('ENOSPC', () => hit.exit !== null, 20_000).then(
      () => true,
      () => false,
    );
    if (ended && hit.exit?.code === 0) throw new Error(`${m.name} exited with 0 on a full disk`);
    await chaos.waitForWrites(sinceMs, 'file system full');
    chaos.notes.push(`file system full: ${m.name} ${ended ? 'ended' : 'did not run out of space'}`);
  } finally {
    rmSync(ballast, { force: true });
  }
  if (m.process.exit !== null) chaos.cluster.startMember(m);
};

/** Makes one member's wall clock jump by up to a day, and its clocks run up to 10% fast or slow. */
export function clockFault(shims: Shims): FaultInjector {
  return async (chaos) => {
    const { random } = chaos;
    // Leases expire by the leader's clock, so a clock that runs 10% fast shortens them by 10%.
    chaos.checker.leaseShare = 0.88;
    const { m } = await pickMember(chaos);
    const file = join(shims.directory, `clock-${random.uint32()}`);
    writeFileSync(file, '0 1');
    await restart(chaos, m, { LD_PRELOAD: shims.clock, CLOCK_FILE: file });
    await chaos.ready();
    for (let i = 0; i < 4; i++) {
      const shift = random.pick([0, 1, -1, 3_600, -3_600, 86_400, -86_400]);
      const rate = random.chance(0.5) ? 1 : 0.9 + 0.2 * random.fraction();
      writeFileSync(file, `${shift} ${rate}`);
      await pause(500 + random.below(2_500));
    }
    await restart(chaos, m, {});
    rmSync(file, { force: true });
  };
}
