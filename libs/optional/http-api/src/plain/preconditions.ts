/** `If-Match` and `If-None-Match` (RFC 9110, section 13.1). An entity tag is the key's `mod_revision`. */
import type { IncomingMessage } from 'node:http';
import { Compare, CompareResult, CompareTarget } from '@conclave/wire';
import { ApiError, invalidValue } from './api-error.js';
import type { Guard } from './guarded-write.js';
import { ENTITY_TAGS_MAX } from './plain-limits.js';

/**
 * Proxies that compress a response make its tag weak, and shell scripts tend to lose the quotes. `"*"` is
 * rejected: as an unknown tag, it would let a write replace a lock.
 */
const TAG = /(?:W\/)?"(?:[!#-)+-~\x80-\xff]?|[!#-~\x80-\xff]{2,})"|[1-9][0-9]{0,14}/g;
const OWN_TAG = /^(?:W\/)?"?([1-9][0-9]{0,14})"?$/;
export const TAGS_PATTERN = listPattern(TAG);
/** For `If-None-Match` in a write, where a tag that matches no key would protect nothing. */
export const REVISIONS_PATTERN = listPattern(/(?:W\/)?"[1-9][0-9]{0,14}"|[1-9][0-9]{0,14}/);

/** A list may have empty elements (RFC 9110, section 5.6.1.2). */
function listPattern({ source }: RegExp): RegExp {
  const more = String.raw`(?:[ \t]*,[ \t,]*(?:${source})){0,${ENTITY_TAGS_MAX - 1}}`;
  return new RegExp(String.raw`^(?:\*|(?:,[ \t,]*)?(?:${source})${more}(?:[ \t,]*,)?)$`);
}

/** A list omits the tags that are not revisions, because they match no key. */
type Tags = readonly number[] | '*' | null;

export function entityTag(modRevision: number): string {
  return `"${modRevision}"`;
}

export function preconditionFailed(): ApiError {
  const message = 'the key has been created, changed or deleted; read it again';
  return new ApiError('precondition-failed', message);
}

/** In the methods, the `mod_revision` of a missing key is 0. */
export class Preconditions {
  readonly ifMatch: Tags;
  readonly ifNoneMatch: Tags;

  constructor({ method, headers }: IncomingMessage) {
    const isRead = method === 'GET' || method === 'HEAD';
    this.ifMatch = parseTags('If-Match', headers['if-match'], isRead);
    this.ifNoneMatch = parseTags('If-None-Match', headers['if-none-match'], isRead);
  }

  passes(modRevision: number): boolean {
    return this.passesIfMatch(modRevision) && this.passesIfNoneMatch(modRevision);
  }

  passesIfMatch(modRevision: number): boolean {
    return this.ifMatch === null || matches(this.ifMatch, modRevision);
  }

  passesIfNoneMatch(modRevision: number): boolean {
    return !matches(this.ifNoneMatch, modRevision);
  }

  /**
   * The same conditions, for a transaction. Single tags must give the same transaction in every release,
   * because a write may be repeated on another server.
   */
  guards(key: Uint8Array): Guard[] {
    const compares = (tags: Tags, mustMatch: boolean): Compare[] =>
      (tags === '*' ? [tags] : (tags ?? [])).map((tag) => compare(key, tag, mustMatch));
    const { ifMatch } = this;
    const error = preconditionFailed;
    const guards: Guard[] = [];
    const all = compares(this.ifNoneMatch, false);
    if (ifMatch === null || ifMatch === '*' || ifMatch.length === 1) {
      all.unshift(...compares(ifMatch, true));
    } else {
      // A transaction has no "or". One of the tags matches unless all of them differ.
      guards.push({ compare: compares(ifMatch, false), branch: 'failure', error });
    }
    if (all.length > 0) guards.push({ compare: all, branch: 'success', error });
    return guards;
  }
}

function parseTags(name: string, text: string | undefined, isRead: boolean): Tags {
  if (text === undefined) return null;
  if (text === '*') return text;
  const pattern = name === 'If-None-Match' && !isRead ? REVISIONS_PATTERN : TAGS_PATTERN;
  // An empty list is valid, but in a write it is probably an unset variable.
  if (!pattern.test(text) && !(isRead && /^[ \t,]*$/.test(text)))
    throw invalidValue(name, `* or 1 to ${ENTITY_TAGS_MAX} ETags, such as "12", "15"`, text);
  return (text.match(TAG) ?? []).flatMap((tag) => OWN_TAG.exec(tag)?.[1] ?? []).map(Number);
}

function matches(tags: Tags, modRevision: number): boolean {
  return tags === '*' ? modRevision > 0 : tags !== null && tags.includes(modRevision);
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
