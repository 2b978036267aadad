/** Locks that the real Python and Go clients hold during a storm, with their own timeouts and retries. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Driver, driverCommand } from '../../../apps/e2e/src/testing/conformance/driver.js';
import type { Cluster } from '../cluster.js';
import type { Figures } from '../results.js';

const CLIENTS = ['python', 'go'] as const;

/** Acquires `count` locks with each client. The result ends the clients, and returns the lost locks. */
export async function holdClientLocks(
  { harness, urls }: Cluster,
  count: number,
  ttl: number,
): Promise<() => Figures> {
  const ENDPOINTS = harness.gateways[0]?.clientUrl ?? urls.join();
  const holders = await Promise.all(
    (count > 0 ? CLIENTS : []).map(async (client) => {
      const command = await driverCommand(client, harness.directory);
      const driver = new Driver(client, command, { ENDPOINTS });
      const locks = Array.from({ length: count }, () =>
        driver.start({ op: 'lock', name: `locks/${crypto.randomUUID()}`, ttl }),
      );
      await Promise.all(locks.map((lock) => lock.held()));
      return { driver, locks };
    }),
  );
  // The first renewal opens a connection, which a service that is already running would have.
  if (count > 0) await sleep(400 * ttl);
  return () => {
    const figures: Figures = {};
    for (const { driver, locks } of holders) {
      const lost = locks.filter(({ events, end }) => events.includes('lost') || end !== null);
      figures[`${driver.name}LocksLost`] = lost.length;
      void driver.close();
    }
    return figures;
  };
}
