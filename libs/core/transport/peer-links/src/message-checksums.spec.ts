import { NO_PROBE, encodeUtf8 } from '@conclave/base';
import { until } from '@conclave/testkit/until';
import { memberHello } from '@conclave/wire';
import { Dialer } from './dialer.js';
import type { FrameSocket } from './frame-socket.js';
import { LinkServer } from './link-server.js';
import { MessageChecksums } from './message-checksums.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';
import { TcpRelay } from './testing/tcp-relay.js';

const VALUE = 'replicas=1';

test('every changed bit, truncation and lost message is detected', () => {
  const sender = new MessageChecksums();
  const [first, second] = [sender.append(encodeUtf8('12345')), sender.append(encodeUtf8('6789'))];
  expect(second.toString()).toBe('6789e3069283');
  const damaged: Uint8Array[] = [second];
  for (let bit = 0; bit < 8 * first.length; bit++) {
    damaged.push(first.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)));
    damaged.push(first.subarray(0, bit >> 3));
  }
  expect(damaged.filter((data) => new MessageChecksums().verify(data) !== null)).toEqual([]);
});

describe.each(['/raft', '/raft/snapshot', '/link'])('on %s', (path) => {
  test.each(['dialer', 'listener'])(
    'a damaged message from the %s is not delivered',
    async (sender) => {
      const events: string[] = [];
      const probe = { ...NO_PROBE, count: (name: string) => void events.push(name) };
      const ports = { ...testPorts(), probe };
      const options = { ...TEST_OPTIONS, handshakeMs: 60_000 };
      const connected = (side: string) => (socket: FrameSocket) => {
        if (side === sender) socket.send(encodeUtf8(VALUE));
        const message = (bytes: Uint8Array): void =>
          void events.push(Buffer.from(bytes).toString());
        return { message, drained() {}, closed() {} };
      };
      const server = new LinkServer(options, {
        ...ports,
        identity: () => identity(1n),
        admit: (_hello, _path, done) => done(null),
        accepted: connected('listener'),
      });
      const [loopback, relay] = [new Loopback(() => server), new TcpRelay()];
      relay.textToDamage = VALUE;
      const url = await relay.listen(await loopback.listen());
      const target = {
        label: 'm1',
        path,
        payloadBytesMax: 1_000,
        hello: () => memberHello(identity(2n), 1n),
      };
      const dialer = new Dialer(options, ports, target, [url], {
        up: connected('dialer'),
        refused() {},
        failed() {},
      });
      await until(() => events.some((event) => event.endsWith('=1')));
      for (const part of [dialer, server, relay]) part.close('the test is over');
      await loopback.close();
      expect(events).toEqual(['conclave_link_checksum_errors_total', VALUE]);
    },
  );
});
