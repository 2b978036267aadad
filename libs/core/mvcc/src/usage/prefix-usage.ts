import {
  type ByteString,
  escapeBytes,
  prefixEnd,
  toByteString,
  truncateText,
} from '@conclave/base';
import type { QuotaLimits } from '@conclave/wire';
import type { KeyRange } from '../types.js';

const LABEL_CHARS_MAX = 256;

/** A prefix that has a quota, and its usage, which includes the keys of nested prefixes. */
export class PrefixUsage {
  readonly prefix: ByteString;
  /** The escaped prefix, as a metric label. */
  readonly label: string;
  readonly range: KeyRange;
  limits: QuotaLimits;
  /** The longest other prefix with a quota that contains this one. */
  parent: PrefixUsage | null = null;
  /** `bytes`, `keys` and `historyBytes` cover the keys below this one, or all keys if it is null. */
  countedTo: ByteString | null;
  /** See `liveBytes`. */
  bytes = 0;
  keys = 0;
  /** The record sizes of all other versions. Members differ while they compact. */
  historyBytes = 0;
  /** The revisions that put a key, and the bytes put, since this object was created. */
  writes = 0;
  writtenBytes = 0;
  lastWriteRevision = 0;

  constructor(limits: QuotaLimits) {
    this.limits = limits;
    this.prefix = toByteString(limits.prefix);
    this.label = truncateText(escapeBytes(limits.prefix), LABEL_CHARS_MAX);
    this.range = { key: this.prefix, end: prefixEnd(this.prefix) };
    this.countedTo = this.prefix;
  }

  get hasSizeLimit(): boolean {
    return this.limits.maxBytes > 0 || this.limits.maxKeys > 0;
  }

  hasCounted(key: ByteString): boolean {
    return this.countedTo === null || key < this.countedTo;
  }

  resetCount(): void {
    this.countedTo = this.prefix;
    this.bytes = 0;
    this.keys = 0;
    this.historyBytes = 0;
  }
}
