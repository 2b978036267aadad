// Rate limiting: at most five requests per second for each user, across all instances of a service.
//
//     node rate-limit.js anna & node rate-limit.js anna & wait
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, del, get, put } from '@conclave/client';

const LIMIT = 5;
const user = process.argv[2] ?? 'anna';
const client = new Client(process.env.ENDPOINTS);

/**
 * A key's version is the number of writes to it, so it serves as an atomic counter that needs no retries.
 * The transaction also deletes the counter from two seconds ago.
 * @param {string} name
 * @param {number} second
 */
async function isAllowed(name, second) {
  const counter = `rate/${name}/${second}`;
  const { results } = await client.kv.txn({
    do: [put(counter, ''), get(counter), del(`rate/${name}/${second - 2}`)],
  });
  return (results[1]?.version ?? 0) <= LIMIT;
}

for (let i = 1; i <= 20; i++) {
  const second = Math.floor(Date.now() / 1_000);
  const verdict = (await isAllowed(user, second)) ? 'allowed' : 'rate limited';
  console.log(`second ${second}, request ${i}: ${verdict}`);
  await sleep(100);
}
client.close();
