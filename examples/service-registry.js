// Service discovery: each instance registers its address and follows the list of all instances.
//
//     node service-registry.js 10.0.0.7:8080
//     node service-registry.js 10.0.0.8:8080    # in another terminal; then stop or kill one
import { Client, prefix } from '@conclave/client';

const address = process.argv[2] ?? '127.0.0.1:8080';
const client = new Client(process.env.ENDPOINTS);

// The key exists while this process is running, and expires 5 seconds after a crash.
const registration = await client.register(`service/api/${address}`, address, { ttl: 5 });

// On a graceful shutdown, delete it immediately.
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, async () => {
    await registration.unregister();
    client.close();
  });
}

for await (const entries of client.follow(prefix('service/api/'))) {
  const addresses = [...entries.values()].map((entry) => entry.text());
  console.log(`${addresses.length} registered: ${addresses.join(', ')}`);
}
