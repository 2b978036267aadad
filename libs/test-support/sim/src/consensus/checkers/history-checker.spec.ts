/** Tests each rule with one wrong response. */
import { EMPTY_CONF_STATE } from '@conclave/raft';
import { EntryType } from '@conclave/wire';
import { Op, encodeCommand } from '../command.js';
import { HistoryChecker } from './history-checker.js';
import { RaftOracle } from './raft-oracle.js';
import { RaftChecker } from './raft-checker.js';

/** An oracle in which client 0 has put 10, 20, ... under key 0, at revisions 2, 3, ... */
function after(puts: number): { oracle: RaftOracle; checker: HistoryChecker } {
  const oracle = new RaftOracle(2, 2, EMPTY_CONF_STATE);
  for (let index = 1; index <= puts; index++) {
    const base = { op: Op.PUT, client: 0, key: 0, expected: 0 };
    const data = encodeCommand({ ...base, sequence: index, value: index * 10 }, 0);
    oracle.commitEntry({ index, term: 1, type: EntryType.NORMAL, data }, index, 1);
  }
  return { oracle, checker: new HistoryChecker(oracle, new RaftChecker(oracle, 3)) };
}

function request(sequence: number, highestSeenBefore = 1, commitBefore = 0) {
  return { client: 0, sequence, key: 0, highestSeenBefore, commitBefore };
}

function response(sequence: number) {
  return {
    revision: sequence + 1,
    value: sequence * 10,
    ok: true,
    applied: sequence,
    writes: true,
  };
}

describe('HistoryChecker', () => {
  test('accepts correct responses', () => {
    const { checker } = after(3);
    checker.checkWrite(request(1), response(1));
    checker.checkRead(request(0, 2), 3, 20);
    checker.checkStaleRead(request(0), 2, 10);
    expect(checker.highestSeen).toBe(3);
  });

  test('I12: rejects a response before the write is committed', () => {
    const { checker } = after(1);
    const early = { ...response(1), applied: 2 };
    expect(() => checker.checkWrite(request(1), early)).toThrow(/^I12/);
  });

  test('I13: rejects a read index below the earlier commit index', () => {
    expect(() => after(3).checker.readConfirmed(request(0, 1, 3), 2)).toThrow(/^I13/);
  });

  test('I24: rejects a write that was never applied or was acknowledged twice', () => {
    expect(() => after(1).checker.checkWrite(request(2), response(1))).toThrow(/^I24.*0 times/);
    const { checker } = after(1);
    checker.checkWrite(request(1), response(1));
    expect(() => checker.checkWrite(request(1), response(1))).toThrow(/^I24.*twice/);
  });

  test('I15: rejects a revision that the write did not create', () => {
    const late = { ...response(2), revision: response(2).revision + 1 };
    expect(() => after(3).checker.checkWrite(request(2), late)).toThrow(
      /^C6: write 0\/2 returned the wrong value/,
    );
  });

  test('C6: rejects a write at a revision that was seen before the request', () => {
    const { checker } = after(3);
    expect(() => checker.checkWrite(request(2, 3), response(2))).toThrow(/^C6: write/);
  });

  test('C6: rejects a read older than a revision that was seen before the request', () => {
    expect(() => after(3).checker.checkRead(request(0, 4), 3, 20)).toThrow(/^C6.*seen before/);
  });

  test('C6: rejects a value that the key did not have at that revision', () => {
    expect(() => after(3).checker.checkStaleRead(request(0), 3, 10)).toThrow(/^C6.*reads 10/);
  });

  test('C6: rejects a future revision', () => {
    expect(() => after(3).checker.checkStaleRead(request(0), 9, 30)).toThrow(/does not exist yet/);
  });
});
