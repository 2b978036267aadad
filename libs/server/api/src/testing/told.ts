/** What a client is told of a call, by either way: status and text, and the bytes of its answer. */
import {
  type Asker,
  EMPTY_METADATA,
  type Metadata,
  type WritePlace,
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
  place: WritePlace | null = null,
): string | null {
  const entrance = bench.api.whole({ method, metadata, timeoutMs: null, peer: peerAt('test') });
  let answer = 'no answer';
  const asker: Asker = {
    answered: (_call, message) => void (answer = `0  ${Buffer.from(message).toString('hex')}`),
    failed: (_call, code, text) => void (answer = `${code} ${text} `),
  };
  const asked = entrance?.ask(asker, 1, body, null, place) ?? null;
  if (asked === null) return null;
  entrance?.go();
  bench.replica.tasks.run();
  expect(asked.isOver).toBe(true);
  return answer;
}

export function toldOpened(
  bench: Bench,
  method: string,
  body: Uint8Array,
  metadata: Metadata = EMPTY_METADATA,
  place: WritePlace | null = null,
): string {
  const { ended, messages } = bench.raw(method, body, withPlace(metadata, place));
  return `${ended?.code} ${ended?.message} ${Buffer.concat(messages).toString('hex')}`;
}
