/**
 * Measures the server's CPU time per unary call, without a socket.
 *
 *     npx esbuild libs/transport/grpc/src/server/unary.bench.ts --bundle --platform=node \
 *       --conditions=@conclave/source --outfile=node_modules/.unary.cjs
 *     node node_modules/.unary.cjs
 *
 * Each chunk has 50 calls with indexed headers. `another deadline` varies `grpc-timeout` per call,
 * like grpc-go, and `the same deadline` indexes it, like `GrpcChannel`. Prints the best of `ROUNDS`
 * (5) rounds of `OPS` (200,000).
 */
import {
  frame,
  field,
  data,
  HELLO,
  message,
  requestTo,
  Wire,
  createSharedBuffers,
} from '../testing/wire.js';

const OPS = Number(process.env['OPS'] ?? 200_000);
const ROUNDS = Number(process.env['ROUNDS'] ?? 5);
const IN_CHUNK = 50;
const BODY = message(Buffer.alloc(270, 0x61));
/** The first call adds the six request fields to the dynamic table, and the others index them. */
const ENTERED = Buffer.concat(requestTo('Unary').map(([name, value]) => field(name, value, 0x40)));
const INDEXED = Buffer.from([0xc3, 0xc2, 0xc1, 0xc0, 0xbf, 0xbe]);

type Deadline = 'no' | 'another' | 'the same';

function chunks(deadline: Deadline): Buffer[] {
  const all: Buffer[] = [];
  for (let i = 0; i < OPS / IN_CHUNK; i++) {
    const parts: Buffer[] = [];
    for (let n = 0; n < IN_CHUNK; n++) {
      const id = 2 * (i * IN_CHUNK + n) + 3;
      const timeout = field('grpc-timeout', `${4_000_000 + n}u`);
      const block = {
        no: INDEXED,
        another: Buffer.concat([INDEXED, timeout]),
        'the same': Buffer.from([0xc4, 0xc3, 0xc2, 0xc1, 0xc0, 0xbf, 0xbe]),
      }[deadline];
      parts.push(frame(1, 4, id, block), data(id, BODY, 1));
    }
    all.push(Buffer.concat(parts));
  }
  return all;
}

for (const deadline of ['no', 'another', 'the same'] as const) {
  const input = chunks(deadline);
  const first = deadline === 'the same' ? [ENTERED, field('grpc-timeout', '5S', 0x40)] : [ENTERED];
  let bestNs = Number.POSITIVE_INFINITY;
  for (let round = 0; round < ROUNDS; round++) {
    const wire = new Wire({}, createSharedBuffers());
    wire.feed(HELLO, frame(1, 4, 1, Buffer.concat(first)), data(1, BODY, 1));
    // Open the connection window, so that responses are never blocked.
    wire.feed(frame(8, 0, 0, [0x7f, 0, 0, 0]));
    const start = process.cpuUsage();
    for (const chunk of input) {
      wire.feed(chunk);
      wire.socket.sent.length = 0;
      wire.calls.length = 0;
    }
    const { user, system } = process.cpuUsage(start);
    bestNs = Math.min(bestNs, ((user + system) * 1000) / OPS);
    wire.connection.destroy();
  }
  console.info(`unary, ${deadline} deadline: ${bestNs.toFixed(0)} ns per call`);
}
