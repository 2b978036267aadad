/**
 * The entries of a DER revocation list (RFC 5280 section 5.1). The X.509 library takes milliseconds for
 * each entry and rejects a list with more than 1,250, so it only sees lists without entries.
 */
import { sign } from 'node:crypto';
import { type DerElement, DerReader, Tag, encodeDer } from '@conclave/sockets';

export interface Revocation {
  /** In hex. */
  readonly serial: string;
  readonly since: Date;
}

export interface SplitList {
  readonly entries: Revocation[];
  /** The list without its entries, whose signature is therefore invalid. */
  readonly frame: Buffer;
  readonly signedBytes: Buffer;
  readonly signature: Buffer;
}

/** The entry extensions with only the reason `keyCompromise`. */
const REASON = Buffer.from('300c300a0603551d1504030a0101', 'hex');

/** Throws if the list is malformed. */
export function splitList(list: Buffer): SplitList {
  const { tbs, algorithm, signature, before, entries, after } = partsOf(list);
  const fields = encodeDer(Tag.SEQUENCE, before, after);
  return {
    entries: entries === null ? [] : new DerReader(entries).each(readEntry),
    frame: encodeDer(Tag.SEQUENCE, fields, algorithm, signature),
    signedBytes: tbs,
    signature: new DerReader(signature).bits(),
  };
}

/** Puts `entries` into a list that `key` has signed with SHA-256, and signs it again. */
export function withEntries(list: Buffer, entries: readonly Revocation[], key: string): Buffer {
  if (entries.length === 0) return list;
  const { algorithm, before, after } = partsOf(list);
  const encoded = encodeDer(Tag.SEQUENCE, Buffer.concat(entries.map(encodeEntry)));
  const tbs = encodeDer(Tag.SEQUENCE, before, encoded, after);
  const signature = encodeDer(Tag.BIT_STRING, '\0', sign('sha256', tbs, key));
  return encodeDer(Tag.SEQUENCE, tbs, algorithm, signature);
}

function partsOf(list: Buffer): Record<
  'tbs' | 'algorithm' | 'signature' | 'before' | 'after',
  Buffer
> & {
  entries: Buffer | null;
} {
  const outer = new DerReader(list).enter();
  const [tbs, algorithm] = [outer.next(Tag.SEQUENCE), outer.next(Tag.SEQUENCE).raw];
  const fields = new DerReader(tbs.content).each((reader) => reader.next());
  // The entries follow the last of `thisUpdate` and `nextUpdate`.
  const at = fields.findLastIndex(isTime) + 1;
  if (at === 0) throw new Error('not a revocation list');
  const entries = fields[at]?.tag === Tag.SEQUENCE ? fields[at].content : null;
  const join = (some: readonly DerElement[]): Buffer => Buffer.concat(some.map(({ raw }) => raw));
  return {
    tbs: tbs.raw,
    algorithm,
    signature: outer.next(Tag.BIT_STRING).raw,
    before: join(fields.slice(0, at)),
    entries,
    after: join(fields.slice(entries === null ? at : at + 1)),
  };
}

function isTime({ tag }: DerElement): boolean {
  return tag === Tag.UTC_TIME || tag === Tag.GENERALIZED_TIME;
}

function readEntry(entries: DerReader): Revocation {
  const entry = entries.enter();
  const serial = entry.next(Tag.INTEGER).content.toString('hex');
  const time = entry.next();
  const text = time.content.toString('latin1');
  const century = time.tag !== Tag.UTC_TIME ? '' : text < '50' ? '20' : '19';
  const since = new Date(
    (century + text).replace(/^(.{4})(..)(..)(..)(..)(..)/, '$1-$2-$3T$4:$5:$6'),
  );
  if (serial === '' || !isTime(time) || Number.isNaN(since.getTime()))
    throw new Error('invalid entry in the revocation list');
  return { serial: serial.replace(/^00(?=.)/, ''), since };
}

function encodeEntry({ serial, since }: Revocation): Buffer {
  const hex = BigInt(`0x${serial}`).toString(16);
  // An integer whose first bit is set would be negative.
  const padding = hex.length % 2 === 1 ? '0' : hex >= '8' ? '00' : '';
  const text = since.toISOString().replace(/[-T:]|\.\d+/g, '');
  return encodeDer(
    Tag.SEQUENCE,
    encodeDer(Tag.INTEGER, Buffer.from(padding + hex, 'hex')),
    text < '2050' ? encodeDer(Tag.UTC_TIME, text.slice(2)) : encodeDer(Tag.GENERALIZED_TIME, text),
    REASON,
  );
}
