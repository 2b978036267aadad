/**
 * Process and network faults. Each is injected into a running cluster, held, and healed. A fault
 * checks its effect on the affected process; the cluster checks for data loss.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { MaintenanceService } from '@conclave/wire';
import { RawClient } from '../clients/raw-client.js';
import type { GatewaySlot, MemberSlot } from '../cluster/cluster.js';
import type { ChaosCluster } from './chaos-cluster.js';

/** Kinds of network partition. */
const SHAPES = ['halves', 'isolate', 'one-way', 'bridge', 'ring', 'flapping'] as const;
type Shape = (typeof SHAPES)[number];

/** Injects a fault and heals it before returning. */
export type FaultInjector = (chaos: ChaosCluster) => Promise<void>;

function isMember(p: MemberSlot | GatewaySlot): p is MemberSlot {
  return 'peerUrl' in p;
}

/** Picks a member, with a bias towards the leader. */
export async function pickMember(chaos: ChaosCluster): Promise<{ m: MemberSlot; leads: boolean }> {
  const leader = await chaos.cluster.leader();
  const { random } = chaos;
  const m = leader !== null && random.chance(0.5) ? leader : random.pick(chaos.cluster.members);
  return { m, leads: m === leader };
}

async function killOne(chaos: ChaosCluster, p: MemberSlot | GatewaySlot): Promise<void> {
  const leads = isMember(p) && (await chaos.cluster.leader()) === p;
  const kind = leads ? 'leader killed' : isMember(p) ? 'follower killed' : 'gateway killed';
  const killedMs = chaos.mark();
  await p.process.stop('SIGKILL');
  const restarted = pause(chaos.random.below(1_500)).then(() => {
    if (isMember(p)) chaos.cluster.startMember(p);
    else chaos.cluster.startGateway(p);
  });
  await Promise.all([chaos.waitForWrites(killedMs, kind), restarted]);
}

const kill: FaultInjector = async (chaos) => killOne(chaos, (await pickMember(chaos)).m);

const gatewayKill: FaultInjector = (chaos) =>
  killOne(chaos, chaos.random.pick(chaos.cluster.gateways));

const sigstop: FaultInjector = async (chaos) => {
  const { random, cluster } = chaos;
  const picked = random.chance(0.2) ? null : await pickMember(chaos);
  const victim = picked?.m ?? random.pick(cluster.gateways);
  const heldMs = random.chance(0.2) ? 6_000 + random.below(4_000) : 200 + random.below(4_000);
  const sinceMs = chaos.mark();
  victim.process.kill('SIGSTOP');
  try {
    if (picked !== null) {
      const kind = picked.leads ? 'leader stopped' : 'follower stopped';
      await chaos.waitForWrites(sinceMs, kind);
    }
    await pause(Math.max(0, sinceMs + heldMs - performance.now()));
  } finally {
    victim.process.kill('SIGCONT');
  }
};

/** Transfers leadership several times. A transfer may fail, for example during an election. */
const moveLeader: FaultInjector = async ({ cluster, random }) => {
  const clients = cluster.members.map(({ clientUrl }) => new RawClient(clientUrl));
  for (let round = 0; round < 5; round++) {
    const from = clients[cluster.members.indexOf((await cluster.leader()) as MemberSlot)];
    const targetID = (await random.pick(clients).status()).header?.memberId ?? 0n;
    await from?.call(MaintenanceService.moveLeader, { targetID }).catch(() => undefined);
    await pause(random.below(400));
  }
  for (const client of clients) client.close();
};

/** Blocks links to create a partition of the given shape. */
function cut(chaos: ChaosCluster, shape: Shape): void {
  const { random, cluster } = chaos;
  const { mesh } = cluster;
  const names = cluster.members.map((m) => m.name);
  const all = [...names, ...cluster.gateways.map((g) => g.name)];
  const shuffled = [...names].sort(() => random.fraction() - 0.5);
  const [one = '', two = '', three = ''] = shuffled;
  const both = (a: string, b: string): void => {
    mesh.set(a, b, { blocked: true });
    mesh.set(b, a, { blocked: true });
  };
  switch (shape) {
    case 'halves': {
      const left = new Set(all.filter(() => random.chance(0.5)));
      for (const a of all) for (const b of all) if (left.has(a) && !left.has(b)) both(a, b);
      return;
    }
    case 'isolate':
    case 'flapping':
      for (const other of all) if (other !== one) both(one, other);
      return;
    case 'one-way': {
      // Each direction of each pair of members is blocked independently.
      const cuts = names.flatMap((a) => names.filter((b) => b !== a).map((b) => [a, b] as const));
      const gone = cuts.filter(() => random.chance(0.35));
      for (const [a, b] of gone.length > 0 ? gone : [[one, two] as const]) {
        mesh.set(a, b, { blocked: true });
      }
      return;
    }
    case 'bridge':
      // Only `three` can reach both other members.
      both(one, two);
      return;
    case 'ring':
      // Each member receives only from its predecessor.
      mesh.set(two, one, { blocked: true });
      mesh.set(three, two, { blocked: true });
      mesh.set(one, three, { blocked: true });
  }
}

export function partition(shapes: readonly Shape[] = SHAPES): FaultInjector {
  return async (chaos) => {
    const { random, cluster } = chaos;
    const shape = random.pick(shapes);
    const heldMs = 500 + random.below(7_000);
    const untilMs = performance.now() + heldMs;
    cut(chaos, shape);
    if (shape === 'flapping') {
      while (performance.now() < untilMs) {
        await pause(50 + random.below(800));
        cluster.mesh.heal(random.chance(0.5));
        await pause(50 + random.below(400));
        cut(chaos, 'isolate');
      }
    } else await pause(heldMs);
    cluster.mesh.heal(random.chance(0.5));
  };
}

const delay: FaultInjector = async (chaos) => {
  const { random, cluster } = chaos;
  const all = [...cluster.members, ...cluster.gateways].map((p) => p.name);
  const delayMs = random.below(60);
  for (const a of all) {
    for (const b of all) cluster.mesh.set(a, b, { delayMs, jitterMs: random.below(80) });
  }
  await pause(2_000 + random.below(4_000));
  cluster.mesh.heal(true);
};

const loss: FaultInjector = async (chaos) => {
  const { random, cluster } = chaos;
  const all = [...cluster.members, ...cluster.gateways].map((p) => p.name);
  const lossChance = 0.01 + 0.1 * random.fraction();
  for (const a of all) for (const b of all) cluster.mesh.set(a, b, { lossChance });
  for (let i = random.below(6); i >= 0; i--) {
    await pause(300 + random.below(1_000));
    cluster.mesh.reset(0.2);
  }
  cluster.mesh.heal(true);
};

/** Simulates CPU contention by pausing and resuming a member at random. */
const busy: FaultInjector = async (chaos) => {
  const { random } = chaos;
  const { m } = await pickMember(chaos);
  const untilMs = performance.now() + 4_000;
  try {
    while (performance.now() < untilMs) {
      m.process.kill('SIGSTOP');
      await pause(5 + random.below(120));
      m.process.kill('SIGCONT');
      await pause(5 + random.below(30));
    }
  } finally {
    m.process.kill('SIGCONT');
  }
};

/** Repeatedly restarts one member or all members, with SIGTERM or SIGKILL. */
const restartStorm: FaultInjector = async (chaos) => {
  const { random, cluster } = chaos;
  for (let round = 0; round < 4; round++) {
    const count = random.chance(0.4) ? cluster.members.length : 1;
    const shuffled = [...cluster.members].sort(() => random.fraction() - 0.5);
    const victims = shuffled.slice(0, count);
    const signal = random.chance(0.5) ? 'SIGKILL' : 'SIGTERM';
    await Promise.all(victims.map((m) => m.process.stop(signal)));
    for (const m of victims) cluster.startMember(m);
    await pause(random.below(2_500));
    // A restarted member must not fail on its own.
    for (const m of cluster.members) {
      const { exit } = m.process;
      if (exit !== null && exit.code !== 0) throw new Error(`${m.name}: ${m.process.output}`);
    }
  }
  await chaos.ready();
};

/** Faults that need only signals and the proxies. */
export const PLAIN_FAULTS: Readonly<Record<string, FaultInjector>> = {
  kill,
  'gateway-kill': gatewayKill,
  sigstop,
  'move-leader': moveLeader,
  partition: partition(),
  'partition-one-way': partition(['one-way']),
  delay,
  loss,
  busy,
  'restart-storm': restartStorm,
};
