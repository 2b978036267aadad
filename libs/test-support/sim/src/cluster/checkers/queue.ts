/**
 * Checks an append-only queue of v2 in-order keys. Each value appears at most once, and exactly
 * once if it was acknowledged (I24). It follows all values that were acknowledged before it was
 * sent (C6). A watcher sees every key once and in order (I17).
 */
import { decodeUtf8 } from '@conclave/base';
import { V2Request, V2Response } from '@conclave/wire';
import type { Finding, Operation } from './history.js';

/** The events that one client received in a continuous watch of indexes `from` to `to`. */
export interface QueueObservation {
  readonly client: string;
  readonly from: number;
  to: number;
  readonly indexes: number[];
}

export interface QueueItem {
  /** The key's name as a number. */
  readonly index: number;
  readonly value: string;
}

/** `operations` are the appends; `items` is the final queue after recovery. */
export function checkQueue(
  operations: readonly Operation[],
  items: readonly QueueItem[],
  observations: readonly QueueObservation[],
): Finding[] {
  const findings: Finding[] = [];
  const indexByValue = new Map<string, number>();
  for (const { index, value } of items) {
    if (indexByValue.has(value)) {
      findings.push({
        rule: 'I24',
        text: `${value} is in the queue at ${indexByValue.get(value)} and ${index}`,
      });
    }
    indexByValue.set(value, index);
  }
  const done: (Operation & { readonly index: number })[] = [];
  for (const op of operations) {
    const { val } = V2Request.decode(op.request);
    const position = indexByValue.get(val);
    if (op.outcome.type === 'refused' && position !== undefined) {
      findings.push({ rule: 'I24', text: `${val} was rejected but is in the queue` });
    }
    if (op.outcome.type !== 'ok') continue;
    const { event, etcdIndex } = V2Response.decode(op.outcome.response);
    const isReported = decodeUtf8(event).includes(`"modifiedIndex":${position},`);
    if (position === undefined || !isReported || etcdIndex !== position) {
      findings.push({
        rule: 'I24',
        text: `${val} was reported at index ${etcdIndex} but is at ${position}`,
      });
    } else done.push({ ...op, index: position });
  }
  done.sort((a, b) => a.call - b.call);
  const returned = done.toSorted((a, b) => a.ret - b.ret);
  let before = 0;
  let highest = 0;
  for (const { call, index, id } of done) {
    for (; (returned[before]?.ret ?? Infinity) < call; before++) {
      highest = Math.max(highest, returned[before]?.index ?? 0);
    }
    if (index > highest) continue;
    findings.push({
      rule: 'C6',
      text: `operation ${id} has index ${index}, but ${highest} was returned earlier`,
    });
  }
  for (const { client, from, to, indexes } of observations) {
    const there = items.map(({ index }) => index).filter((index) => index >= from && index <= to);
    if (indexes.join() === there.join()) continue;
    const text = `${client} saw ${indexes.join()} from index ${from}, expected ${there.join()}`;
    findings.push({ rule: 'I17', text });
  }
  return findings.slice(0, 20);
}
