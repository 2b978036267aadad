// Leader election: one instance does the work. If it exits, crashes or hangs, another takes over.
//
//     node leader-election.js alice
//     node leader-election.js bob    # in another terminal; then stop alice
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@conclave/client';

const name = process.argv[2] ?? `process ${process.pid}`;
const client = new Client(process.env.ENDPOINTS);

// If leadership is lost, the signal aborts. The client then campaigns again and calls the function again.
await client.election('office', { ttl: 5 }).runAsLeader(name, async ({ token, signal }) => {
  console.log(`${name} is the leader, token ${token}`);
  signal.addEventListener('abort', () => console.log(`${name} is no longer the leader`));
  for (;;) {
    console.log(`${name} is working`);
    await sleep(1_000, undefined, { signal });
  }
});
