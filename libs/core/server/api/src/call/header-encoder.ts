/**
 * Encodes response headers. The header is field 1 of every response, so a response is the encoded
 * header followed by the already encoded body.
 */
import { EMPTY_BYTES, type Revision, type Term, assertEq } from '@conclave/base';
import { ResponseHeader, allocate, putNumber, sizeOfNumber } from '@conclave/wire';

const TAG_HEADER = 0x0a;
const TAG_REVISION = 0x18;
const TAG_TERM = 0x20;

export class HeaderEncoder {
  /** The encoded cluster and member IDs, which are the same in every header. */
  readonly #ids: Uint8Array;
  #revision: Revision = -1;
  #term: Term = -1;
  #encoded: Uint8Array = EMPTY_BYTES;

  constructor(clusterId: bigint, memberId: bigint) {
    this.#ids = ResponseHeader.encode({ clusterId, memberId, revision: 0, raftTerm: 0 });
  }

  /** Returns an encoded ResponseHeader. The array is shared and must not be modified. */
  encode(revision: Revision, term: Term): Uint8Array {
    if (revision !== this.#revision || term !== this.#term) {
      this.#revision = revision;
      this.#term = term;
      this.#encoded = new Uint8Array(this.#size(revision, term));
      this.#write(revision, term, this.#encoded, 0);
    }
    return this.#encoded;
  }

  /** Returns the header as field 1, followed by `body`, in one allocation. */
  encodeResponse(revision: Revision, term: Term, body: Uint8Array): Uint8Array {
    const size = this.#size(revision, term);
    const out = allocate(2 + size + body.length);
    out[0] = TAG_HEADER;
    out[1] = size;
    this.#write(revision, term, out, 2);
    if (body.length > 0) out.set(body, 2 + size);
    return out;
  }

  /** Always below 128, so the length prefix is one byte. */
  #size(revision: Revision, term: Term): number {
    return this.#ids.length + fieldSize(revision) + fieldSize(term);
  }

  #write(revision: Revision, term: Term, out: Uint8Array, begin: number): void {
    const ids = this.#ids;
    for (let i = 0; i < ids.length; i++) out[begin + i] = ids[i] as number;
    let at = begin + ids.length;
    at = writeField(TAG_REVISION, revision, out, at);
    at = writeField(TAG_TERM, term, out, at);
    assertEq(at - begin, this.#size(revision, term), 'a header is as large as measured');
  }
}

/** The encoded size of a non-negative number and its tag. proto3 omits 0. */
function fieldSize(value: number): number {
  return value === 0 ? 0 : 1 + sizeOfNumber(value);
}

function writeField(tag: number, value: number, out: Uint8Array, begin: number): number {
  if (value === 0) return begin;
  out[begin] = tag;
  return putNumber(value, out, begin + 1);
}
