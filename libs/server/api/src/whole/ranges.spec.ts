import { type UnaryResponder, EMPTY_METADATA, Status, encodeUtf8, peerAt } from '@conclave/base';
import { requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const METHOD = '/etcdserverpb.KV/Range';

test('rights are looked at once a read is confirmed: they may have changed since it was asked', () => {
  const bench = new SecuredBench();
  let confirm = (): void => undefined;
  bench.replica.linearizableRead = (_timeoutMs, done) => {
    confirm = () => done(null);
    return () => undefined;
  };
  const ends: unknown[] = [];
  const asker: UnaryResponder = {
    onResponse: () => void ends.push('answered'),
    onError: (_call, code, text) => void ends.push([code, text]),
  };
  const head = { method: METHOD, metadata: EMPTY_METADATA, timeoutMs: null, peer: peerAt('g') };
  const ranges = bench.api.unary(head);
  const request = requestBytes(METHOD, { key: encodeUtf8('a') });
  expect(ranges?.handle(asker, 1, request, null, null)).toMatchObject({ isOver: false });
  ranges?.flush();
  bench.enable();
  confirm();
  expect(ends).toEqual([[Status.INVALID_ARGUMENT, 'etcdserver: user name is empty']]);
});
