/** `If-Match` and `If-None-Match` (RFC 9110, section 13.1). An entity tag is the key's `mod_revision`. */
import type { IncomingHttpHeaders } from 'node:http';
import { Compare, CompareResult, CompareTarget } from '@conclave/wire';
import { ApiError, invalidValue } from './api-error.js';

/** Proxies that compress a response make its tag weak, and shell scripts tend to lose the quotes. */
export const TAG_PATTERN = /^(?:\*|(?:W\/)?"([1-9][0-9]{0,14})"|([1-9][0-9]{0,14}))$/;

type Tag = number | '*' | null;

export function entityTag(modRevision: number): string {
  return `"${modRevision}"`;
}

export function preconditionFailed(): ApiError {
  const message = 'the key has been created, changed or deleted; read it again';
  return new ApiError('precondition-failed', message);
}

/** In the methods, the `mod_revision` of a missing key is 0. */
export class Preconditions {
  readonly ifMatch: Tag;
  readonly ifNoneMatch: Tag;

  constructor(headers: IncomingHttpHeaders) {
    this.ifMatch = parseTag('If-Match', headers['if-match']);
    this.ifNoneMatch = parseTag('If-None-Match', headers['if-none-match']);
  }

  get isEmpty(): boolean {
    return this.ifMatch === null && this.ifNoneMatch === null;
  }

  passesIfMatch(modRevision: number): boolean {
    return this.ifMatch === null || matches(this.ifMatch, modRevision);
  }

  passesIfNoneMatch(modRevision: number): boolean {
    return !matches(this.ifNoneMatch, modRevision);
  }

  /** The same conditions, for a transaction. */
  compares(key: Uint8Array): Compare[] {
    const compares: Compare[] = [];
    if (this.ifMatch !== null) compares.push(compare(key, this.ifMatch, true));
    if (this.ifNoneMatch !== null) compares.push(compare(key, this.ifNoneMatch, false));
    return compares;
  }
}

function parseTag(name: string, text: string | undefined): Tag {
  if (text === undefined) return null;
  const match = TAG_PATTERN.exec(text);
  if (match === null) throw invalidValue(name, '* or one ETag, such as "12"', text);
  return text === '*' ? text : Number(match[1] ?? match[2]);
}

function matches(tag: Tag, modRevision: number): boolean {
  return tag === '*' ? modRevision > 0 : tag === modRevision;
}

function compare(key: Uint8Array, tag: number | '*', mustMatch: boolean): Compare {
  const isEqual = tag === '*' ? !mustMatch : mustMatch;
  return Compare.create({
    result: isEqual ? CompareResult.EQUAL : CompareResult.NOT_EQUAL,
    target: CompareTarget.MOD,
    key,
    targetUnion: { $case: 'modRevision', modRevision: tag === '*' ? 0 : tag },
  });
}
