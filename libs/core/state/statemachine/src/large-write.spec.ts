import { encodeUtf8 } from '@conclave/base';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  type Entry,
  RangeRequest,
  RequestField,
} from '@conclave/wire';
import { LogWriter, Member } from './testing/member.js';
import type { Applied } from './types.js';

const KEYS = 40;
const SLICE_KEYS = 4;
const LEASE = 7n;
const RANGE = { key: encodeUtf8('k'), rangeEnd: encodeUtf8('l') };

/** A member with `KEYS` keys on one lease, most of them packed and in the engine. */
function setUp() {
  const member = new Member({ writeSliceKeys: SLICE_KEYS, smallIndexKeys: 3 });
  const log = new LogWriter();
  member.apply(log.openSession(1n));
  member.apply(log.grant(LEASE));
  for (let i = KEYS; i > 0; i--) member.apply(log.put(`k${i}`, 'v', LEASE));
  member.write();
  return { member, log };
}

const remove = (log: LogWriter, header = {}): Entry =>
  log.message(RequestField.DELETE_RANGE, DeleteRangeRequest, { ...RANGE, prevKv: true }, header);

const WRITES: [string, (log: LogWriter) => Entry][] = [
  ['a range delete', remove],
  ['a lease revocation', (log) => log.revoke(LEASE)],
];

function count(member: Member): number {
  let found = -1;
  member.machine.store.range(RangeRequest.create({ ...RANGE, countOnly: true }), (result) => {
    if (result.ok) found = result.count;
  });
  member.tasks.run();
  return found;
}

const attached = (member: Member): number => [...member.machine.leases.attached(LEASE)].length;

function stageHalf(member: Member, entry: Entry): void {
  while (attached(member) > KEYS / 2) {
    expect(member.machine.prefetch(entry, () => {})).toBe(false);
    member.tasks.run();
  }
}

describe.each(WRITES)('%s of many keys', (_, write) => {
  it('runs in slices, and becomes visible as one revision', () => {
    const { member, log } = setUp();
    const { machine } = member;
    const [revision, hash] = [machine.store.revision, member.hash()];
    const entry = write(log);
    for (let left = KEYS; !machine.prefetch(entry, () => {}); left = attached(member)) {
      expect(left - attached(member)).toBeLessThanOrEqual(SLICE_KEYS);
      expect([count(member), machine.store.keyCount, member.hash()]).toEqual([KEYS, KEYS, hash]);
    }
    const applied = machine.apply(entry, 0);
    expect([applied.revision, count(member), attached(member)]).toEqual([revision + 1, 0, 0]);
    expect(applied.large?.events({ key: '', end: null }, Infinity)).toHaveLength(KEYS);
    expect(machine.store.changedSince(revision)).toBeNull();
  });

  it.each(['crash', 'snapshot'])('is discarded by a %s in the middle, and repeated', (event) => {
    const [{ member, log }, { member: reference }] = [setUp(), setUp()];
    const hash = member.hash();
    const entry = write(log);
    stageHalf(member, entry);
    member.write();
    if (event === 'crash') member.load();
    else {
      member.machine.prefetch(entry, () => {});
      member.machine.attach(member.engine);
      member.machine.load((failure) => expect(failure).toBeNull());
      member.tasks.run();
    }
    expect([member.hash(), attached(member)]).toEqual([hash, KEYS]);
    member.apply(entry);
    member.write();
    member.load();
    reference.apply(entry);
    expect(member.hash()).toBe(reference.hash());
  });
});

test('a retried large delete is not staged again', () => {
  const { member, log } = setUp();
  const header = { session: 1n, sequence: 1, lowestUnanswered: 1 };
  member.apply(remove(log, header));
  for (let i = 0; i < KEYS; i++) member.apply(log.put(`k${i}`));
  member.apply(remove(log, header));
  expect(count(member)).toBe(KEYS);
});

describe('a retried write with previous values', () => {
  const header = { session: 1n, sequence: 1, lowestUnanswered: 1 };

  function previousKeys(member: Member, { result }: Applied): number | string {
    if (!result.ok || result.body !== null || result.outcome === undefined) return 'no outcome';
    let found: number | string = 'pending';
    member.machine.store.readResponse(result.outcome, (read) => {
      found = read.ok ? DeleteRangeResponse.decode(read.body).prevKvs.length : read.code;
    });
    member.tasks.run();
    return found;
  }

  it('gets its original response from history, also after a restart', () => {
    const { member, log } = setUp();
    expect(previousKeys(member, member.apply(remove(log, header)))).toBe(KEYS);
    member.apply(log.put('k1'));
    member.write();
    member.load();
    expect(previousKeys(member, member.apply(remove(log, header)))).toBe(KEYS);
    expect(count(member)).toBe(1);
  });

  it('is not applied again if that history is compacted', () => {
    const { member, log } = setUp();
    member.apply(remove(log, header));
    member.apply(log.compact(member.apply(log.put('k1')).revision));
    expect(previousKeys(member, member.apply(remove(log, header)))).toBe('compacted');
    expect(count(member)).toBe(1);
  });
});
