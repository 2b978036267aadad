/**
 * Checks that each condition of the rig reaches a store. The stores use different system calls, such as
 * `O_DSYNC` and `fdatasync`, so a condition could apply to only one of them.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { log } from '../../command.js';
import { elapsedMs } from '../load.js';
import type { Conditions, Fault } from './rig.js';
import { type Testbed, get, put, starve } from './testbed.js';

/** Far above the latency that a busy machine adds, which could otherwise pass the check. */
const DELAY_MS = 250;
const SAMPLES = 3;
const SIGNAL_MS = 20;
const VALUE_BYTES = 100_000;

/** A result below the physical limit is a bug in the benchmark. */
export function checkLimit(what: string, value: number, limit: number): void {
  if (value >= limit) return;
  throw new Error(
    `invalid measurement: ${what} is ${value.toFixed(2)}, below the limit of ${limit}`,
  );
}

export async function checkRig(testbed: Testbed): Promise<void> {
  const { rig, cluster, gateway } = testbed;
  const { leader } = await testbed.roles();
  const { connection } = leader;
  const localRead = () => connection.revision(true);
  const results: string[] = [];
  const expectDelay = (what: string, ms: number): void => {
    checkLimit(`the latency of ${cluster.program.name} with ${what}`, ms, DELAY_MS);
    results.push(`${what} ${ms.toFixed(0)}`);
  };
  const diskBytesPerSecond = (1_000 * VALUE_BYTES) / DELAY_MS;
  const probes: [string, Conditions, () => Promise<unknown>, Fault?][] = [
    ['slow syncs', { syncMs: DELAY_MS }, () => put(connection, 1)],
    ['distant members', { roundTripMs: DELAY_MS }, () => put(connection, 1)],
    ['a distant gateway', { clientRoundTripMs: DELAY_MS }, () => get(gateway)],
    ['a delayed member', {}, localRead, { delayMs: DELAY_MS / 2 }],
    ['low disk bandwidth', { diskBytesPerSecond }, () => put(connection, 1, VALUE_BYTES)],
  ];
  for (const [what, conditions, request, fault] of probes) {
    await rig.set(conditions, leader, fault);
    const times: number[] = [];
    while (times.length < SAMPLES) times.push(await elapsedMs(request));
    expectDelay(what, Math.min(...times));
  }
  await rig.set({}, leader, { loss: 1 });
  const retransmitted = elapsedMs(localRead);
  await sleep(DELAY_MS);
  await rig.set({});
  expectDelay('packet loss', await retransmitted);
  const endStarvation = starve(leader);
  await sleep(SIGNAL_MS);
  expectDelay('CPU starvation', await elapsedMs(localRead).finally(endStarvation));
  log(`${cluster.program.name}, latencies of at least ${DELAY_MS} ms: ${results.join(', ')}`);
}
