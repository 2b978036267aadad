/** What a client is told of a call, by either way: status and text, and the bytes of its answer. */
import {
  type UnaryResponder,
  EMPTY_METADATA,
  type Metadata,
  type WriteSequence,
  peerAt,
  withPlace,
} from '@conclave/base';
import type { Bench } from './bench.js';

/** Through the entrance for whole calls; null: it wants this call opened. */
export function toldWhole(
  bench: Bench,
  method: string,
  body: Uint8Array,
  metadata: Metadata = EMPTY_METADATA,
  place: WriteSequence | null = null,
): string | null {
  const entrance = bench.api.unary({ method, metadata, timeoutMs: null, peer: peerAt('test') });
  let answer = 'no answer';
  const asker: UnaryResponder = {
    onResponse: (_call, message) => void (answer = `0  ${Buffer.from(message).toString('hex')}`),
    onError: (_call, code, text) => void (answer = `${code} ${text} `),
  };
  const asked = entrance?.handle(asker, 1, body, null, place) ?? null;
  if (asked === null) return null;
  entrance?.flush();
  bench.replica.tasks.run();
  expect(asked.isFinished).toBe(true);
  return answer;
}

export function toldOpened(
  bench: Bench,
  method: string,
  body: Uint8Array,
  metadata: Metadata = EMPTY_METADATA,
  place: WriteSequence | null = null,
): string {
  const { ended, messages } = bench.raw(method, body, withPlace(metadata, place));
  return `${ended?.code} ${ended?.message} ${Buffer.concat(messages).toString('hex')}`;
}
