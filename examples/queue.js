// Work queue: one worker at a time claims each job. If that worker crashes, another runs the job again, so
// jobs must be idempotent.
//
//     node queue.js add 'resize cat.jpg' 'resize dog.jpg' 'send invoice'
//     node queue.js work alice
//     node queue.js work bob    # in another terminal; then kill a worker during a job
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, del, prefix, put, when } from '@conclave/client';

const [role, ...args] = process.argv.slice(2);
const client = new Client(process.env.ENDPOINTS);

if (role === 'add') {
  for (const job of args) await client.kv.put(`queue/jobs/${Date.now()}-${job}`, job);
  client.close();
} else {
  await work(args[0] ?? `worker ${process.pid}`);
}

/** @param {string} name */
async function work(name) {
  // Claims are attached to this lease, so they expire if the worker crashes.
  const lease = await client.lease({ ttl: 5 });
  for await (const entries of client.follow(prefix('queue/'))) {
    for (const job of entries.values()) {
      const claim = job.key.replace('/jobs/', '/claims/');
      if (claim === job.key || entries.has(claim)) continue;
      // `entries` may be stale, so the transaction checks again that the job is unclaimed.
      const { succeeded } = await client.kv.txn({
        if: [when(job.key).exists(), when(claim).isMissing()],
        do: [put(claim, name, { lease })],
      });
      if (!succeeded) continue;
      console.log(`${name} started: ${job.text()}`);
      await sleep(300);
      // Delete the job only if this worker's claim has not expired in the meantime.
      await client.kv.txn({
        if: [when(claim).lease.is(lease.id)],
        do: [del(job.key), del(claim)],
      });
      console.log(`${name} finished: ${job.text()}`);
    }
  }
}
