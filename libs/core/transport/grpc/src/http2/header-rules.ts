/**
 * Validates request header fields (RFC 9113 sections 8.2 and 8.3). The stream of a malformed
 * request is reset. Like grpc-go, this accepts any `:authority`, a missing `:scheme` and an
 * incorrect `content-length`.
 */

/** 1 for the bytes that are valid in a field name: lowercase token characters. */
const NAME_BYTES = ((): Uint8Array => {
  const table = new Uint8Array(256);
  for (const c of "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz") table[c.charCodeAt(0)] = 1;
  return table;
})();
const COLON = 58;

/** A name must be lowercase. A pseudo-header starts with one colon. */
export function isFieldName(bytes: Uint8Array, lo: number, hi: number): boolean {
  let at = lo < hi && bytes[lo] === COLON ? lo + 1 : lo;
  if (at >= hi) return false;
  for (; at < hi; at++) if (NAME_BYTES[bytes[at] as number] !== 1) return false;
  return true;
}

/** A value must not contain control characters other than tab. */
export function isFieldValue(bytes: Uint8Array, lo: number, hi: number): boolean {
  for (let at = lo; at < hi; at++) {
    const b = bytes[at] as number;
    if ((b < 0x20 && b !== 9) || b === 0x7f) return false;
  }
  return true;
}

const PSEUDO_BIT: Readonly<Record<string, number>> = Object.freeze({
  ':method': 1,
  ':path': 2,
  ':scheme': 4,
  ':authority': 8,
});

/** `:method` and `:path`. Trailers have no pseudo-headers at all. */
const REQUIRED_BITS = 3;

/**
 * Returns false for an unknown, repeated, misplaced or missing pseudo-header, a connection-specific
 * field, or a `te` other than `trailers`. `fields` alternates names and values.
 */
export function areFieldsInOrder(fields: readonly string[]): boolean {
  let pseudo = 0;
  let isRegular = false;
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string;
    if (name.charCodeAt(0) === COLON) {
      const bit = Object.hasOwn(PSEUDO_BIT, name) ? (PSEUDO_BIT[name] as number) : 0;
      if (bit === 0 || isRegular || (pseudo & bit) !== 0) return false;
      if ((bit & REQUIRED_BITS) !== 0 && fields[i + 1] === '') return false;
      pseudo |= bit;
      continue;
    }
    isRegular = true;
    switch (name) {
      case 'connection':
      case 'proxy-connection':
      case 'keep-alive':
      case 'transfer-encoding':
      case 'upgrade':
        return false;
      case 'te':
        if (fields[i + 1] !== 'trailers') return false;
        break;
    }
  }
  return pseudo === 0 || (pseudo & REQUIRED_BITS) === REQUIRED_BITS;
}
