// Replays the change feed into a map and verifies that no message is missing.
// Usage: node feed-consumer.mjs NATS_URL [STREAM]. Set NATS_TOKEN if the server requires a token.
import { jetstream } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';

process.on('uncaughtException', (error) => {
  console.error(`feed-consumer: ${error.message}`);
  process.exit(1);
});
const nc = await connect({ servers: process.argv[2], token: process.env.NATS_TOKEN });
const consumer = await jetstream(nc).consumers.get(process.argv[3] ?? 'CONCLAVE');
const keys = new Map();
let last = null;
for await (const message of await consumer.consume()) {
  const header = (name) => message.headers.get(`Conclave-${name}`);
  const [type, key] = [header('Type'), header('Key')];
  const [revision, sub] = [+header('Revision'), +header('Sub')];
  const inSequence =
    last === null || last.complete
      ? sub === 0 && (last === null || +header('Previous') === last.revision)
      : revision === last.revision && sub === last.sub + 1;
  if (type === 'gap') console.log(`history was lost: reload keys at revision ${revision} or later`);
  else if (!inSequence) throw new Error(`changes are missing before ${revision}/${sub}`);
  if (type === 'put') keys.set(key, message.string());
  if (type === 'delete') keys.delete(key);
  const complete = type === 'gap' || type === 'mark' || sub + 1 === +header('Count');
  last = { revision, sub, complete };
  console.log(`${revision}/${sub} ${type} ${key} (${keys.size} keys)`);
}
