/** Tests each bound (I25) with a history at the limit and one beyond it. */
import { EMPTY_CONF_STATE, type RaftConfig } from '@conclave/raft';
import { type Entry, EntryType, MessageType, type RaftMessage } from '@conclave/wire';
import { BoundsChecker } from './bounds-checker.js';

const CONFIG = {
  messageBytesMax: 100,
  inflightMessagesMax: 3,
  inflightBytesMax: 250,
} as RaftConfig;

function message(fields: Partial<RaftMessage>): RaftMessage {
  const base = { type: MessageType.APPEND, from: 1, to: 2, term: 5, index: 0, reject: false };
  return { ...base, entries: [], ...fields } as unknown as RaftMessage;
}

/** Returns an append after `index` with entries of the given sizes. */
function append(index: number, sizes: readonly number[]): RaftMessage {
  const entries = sizes.map((bytes, i): Entry => {
    const data = new Uint8Array(bytes);
    return { index: index + 1 + i, term: 5, type: EntryType.NORMAL, data };
  });
  return message({ index, entries });
}

function acknowledgement(index: number): RaftMessage {
  return message({ type: MessageType.APPEND_RESPONSE, from: 2, to: 1, index });
}

describe('BoundsChecker (I25)', () => {
  test('limits the bytes waiting to be applied', () => {
    const checker = new BoundsChecker(3);
    expect(() => checker.toApply(1, 600, 100, 100)).not.toThrow();
    expect(() => checker.toApply(1, 601, 100, 100)).toThrow(
      /^I25: member 1: 601 bytes are waiting/,
    );
  });

  test('limits the uncommitted bytes of a leader', () => {
    const checker = new BoundsChecker(3);
    expect(() => checker.uncommitted(1, 600, 100, 100)).not.toThrow();
    expect(() => checker.uncommitted(1, 601, 100, 100)).toThrow(/^I25: leader 1 holds 601/);
  });

  test('limits the size of an append, unless it has a single entry', () => {
    const checker = new BoundsChecker(3);
    expect(() => checker.sent(CONFIG, append(0, [50, 50]))).not.toThrow();
    expect(() => checker.sent(CONFIG, append(2, [500]))).not.toThrow();
    expect(() => checker.sent(CONFIG, append(0, [50, 51]))).toThrow(/^I25: leader 1 sends 101/);
  });

  test('limits the number of appends in flight', () => {
    const checker = new BoundsChecker(3);
    for (const index of [0, 1, 2]) checker.sent(CONFIG, append(index, [1]));
    expect(() => checker.sent(CONFIG, append(3, [1]))).toThrow(/^I25: leader 1 has 3 appends/);
  });

  test('limits the bytes in flight', () => {
    const checker = new BoundsChecker(3);
    for (const index of [0, 1]) checker.sent(CONFIG, append(index, [125]));
    expect(() => checker.sent(CONFIG, append(2, [1]))).toThrow(/^I25: leader 1 has 2 appends, 250/);
  });

  test('frees the window on an acknowledgement of the same term only', () => {
    const checker = new BoundsChecker(3);
    for (const index of [0, 1, 2]) checker.sent(CONFIG, append(index, [1]));
    checker.delivered({ ...acknowledgement(1), term: 4 });
    checker.delivered({ ...acknowledgement(1), reject: true });
    expect(() => checker.sent(CONFIG, append(3, [1]))).toThrow(/^I25/);
    checker.delivered(acknowledgement(1));
    expect(() => checker.sent(CONFIG, append(3, [1]))).not.toThrow();
    expect(() => checker.sent(CONFIG, append(4, [1]))).toThrow(/^I25/);
  });

  test('starts a new window after a snapshot or a non-contiguous append', () => {
    const checker = new BoundsChecker(3);
    for (let n = 0; n < 9; n++) checker.sent(CONFIG, append(7, [1]));
    for (const index of [8, 9]) checker.sent(CONFIG, append(index, [1]));
    checker.sent(CONFIG, message({ type: MessageType.SNAPSHOT }));
    expect(() => checker.sent(CONFIG, append(10, [1]))).not.toThrow();
  });

  test('starts a new window for a peer that was removed and added again', () => {
    const checker = new BoundsChecker(3);
    for (const index of [0, 1, 2]) checker.sent(CONFIG, append(index, [1]));
    checker.confChanged(1, { ...EMPTY_CONF_STATE, voters: [1, 2] });
    expect(() => checker.sent(CONFIG, append(3, [1]))).toThrow(/^I25/);
    checker.confChanged(1, { ...EMPTY_CONF_STATE, voters: [1, 3] });
    expect(() => checker.sent(CONFIG, append(3, [1]))).not.toThrow();
  });
});
