/** Generates random requests for a few v2 keys with short TTLs. */
import type { Random } from '@conclave/base';
import { type Entry, RequestField, type RequestHeader, V2Request } from '@conclave/wire';
import type { LogWriter } from './member.js';

const NAMES = ['a', 'b', 'a-b', '_h', 'é'];
const VALUES = ['', 'x', 'y', '<\u2028>'];
const S = 1_000_000_000n;
/** 2026-01-01 */
const BEGIN = 1_767_225_600n * S;

function randomV2Path(random: Random): string {
  const names = Array.from({ length: random.below(4) }, () => `/${random.pick(NAMES)}`);
  return names.join('') || '/';
}

/** `second` is the proposer's clock. */
export function randomV2Request(random: Random, index: number, second: number): V2Request {
  const time = BEGIN + BigInt(second) * S;
  const flag = (): boolean => random.chance(0.4);
  const isCompared = random.chance(0.3);
  return V2Request.create({
    method: random.pick(['PUT', 'PUT', 'PUT', 'POST', 'DELETE', 'SYNC']),
    path: randomV2Path(random),
    val: random.pick(VALUES),
    dir: flag(),
    recursive: flag(),
    prevExist: random.pick([null, null, true, false]),
    refresh: random.pick([null, null, null, true]),
    prevValue: isCompared ? random.pick(VALUES) : '',
    prevIndex: isCompared && flag() ? Math.max(0, index - random.below(4)) : 0,
    expiration: flag() ? time + BigInt(random.below(20)) * S : 0n,
    time,
  });
}

export function randomV2Entry(
  log: LogWriter,
  random: Random,
  index: number,
  header: Partial<RequestHeader>,
): Entry {
  const request = randomV2Request(random, index, log.index);
  return log.request(RequestField.V2, V2Request.encode(request), header);
}
