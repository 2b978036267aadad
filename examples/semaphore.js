// Semaphore: at most two processes do the expensive work at the same time.
//
//     for i in 1 2 3 4 5; do node semaphore.js $i & done; wait
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@conclave/client';

const name = process.argv[2] ?? String(process.pid);
const client = new Client(process.env.ENDPOINTS);

await client.lock('transcoding', { holders: 2, value: name }, async () => {
  console.log(`${name} started`);
  await sleep(500);
  console.log(`${name} finished`);
});
client.close();
