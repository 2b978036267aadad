// Barrier: no process starts until all of them have arrived.
//
//     for i in 1 2 3; do node barrier.js monday 3 runner-$i & sleep 1; done; wait
import { Client, prefix } from '@conclave/client';

const [race = 'monday', count = '3', name = `runner-${process.pid}`] = process.argv.slice(2);
const client = new Client(process.env.ENDPOINTS);

// If a process crashes while it waits, its key expires and it no longer counts.
const registration = await client.register(`races/${race}/${name}`, '', { ttl: 5 });
console.log(`${name} is waiting`);

// Record the start in a permanent key, because a fast process may unregister before a slow one has counted it.
const started = `races/${race}/started`;
for await (const entries of client.follow(prefix(`races/${race}/`))) {
  if (entries.has(started)) break;
  if (entries.size === Number(count)) await client.kv.put(started, '');
}

console.log(`${name} started`);
await registration.unregister();
client.close();
