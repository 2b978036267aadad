/**
 * Decodes a stream of chunks into blocks of text, which can end anywhere in a line. Accepts the same
 * encodings as `fileText`, and converts CRLF and CR line endings to LF.
 */
import {
  CONTAINS_NUL,
  EMPTY_BYTES,
  concatBytes,
  decodeStrictUtf8,
  decodeUtf8,
  encodeUtf8,
  fileEncoding,
  fromByteString,
  toByteString,
} from '@conclave/base';

declare class TextDecoder {
  constructor(encoding: string, options: { fatal: boolean });
  decode(bytes?: Uint8Array, options?: { stream: boolean }): string;
}

const UTF16_MARK_BYTES = 2;
const UTF8_SEQUENCE_BYTES_MAX = 4;

/** The contents of a file are invalid, as opposed to unreadable. */
export class FileContentError extends Error {}

export interface TextBlock {
  readonly text: string;
  /** The reason why the line in which `text` ends is invalid. The caller must then stop reading. */
  readonly problem: string | null;
}

/** Rejects with a `FileContentError` if the input is invalid UTF-16. */
export async function* textBlocksOf(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<TextBlock, void> {
  let undecoded: Uint8Array = EMPTY_BYTES;
  let isAfterCr = false;
  const blockOf = (bytes: Uint8Array): TextBlock => {
    const { text, problem } = decode(bytes);
    const unread = isAfterCr && text.startsWith('\n') ? text.slice(1) : text;
    if (text !== '') isAfterCr = text.endsWith('\r');
    return { text: unread.includes('\r') ? unread.replace(/\r\n?/g, '\n') : unread, problem };
  };
  for await (const chunk of toUtf8(chunks)) {
    const bytes = undecoded.length === 0 ? chunk : concatBytes([undecoded, chunk]);
    const end = completeLength(bytes);
    undecoded = bytes.subarray(end);
    yield blockOf(bytes.subarray(0, end));
  }
  yield blockOf(undecoded);
}

/** Returns the length without a final multi-byte sequence, which may continue in the next chunk. */
function completeLength(bytes: Uint8Array): number {
  const first = Math.max(0, bytes.length - UTF8_SEQUENCE_BYTES_MAX + 1);
  for (let at = bytes.length - 1; at >= first; at--) if ((bytes[at] as number) >= 0xc0) return at;
  return bytes.length;
}

function decode(bytes: Uint8Array): TextBlock {
  const valid = decodeStrictUtf8(bytes);
  const text = valid ?? decodeUtf8(bytes, 0, startOfInvalidLine(bytes));
  const nul = text.indexOf('\0');
  if (nul >= 0) return { text: text.slice(0, nul), problem: CONTAINS_NUL };
  return { text, problem: valid === null ? 'not valid UTF-8; save the file as UTF-8' : null };
}

function startOfInvalidLine(bytes: Uint8Array): number {
  let start = 0;
  for (const line of toByteString(bytes).split(/[\r\n]/)) {
    if (decodeStrictUtf8(fromByteString(line)) === null) break;
    start += line.length + 1;
  }
  return start;
}

/** Converts UTF-16 to UTF-8, and passes any other input through. */
async function* toUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  /** The start of the input, until it is long enough to identify the encoding. */
  let start: Uint8Array | null = new Uint8Array(0);
  let decoder: TextDecoder | null = null;
  for await (let chunk of chunks) {
    if (start !== null) {
      start = concatBytes([start, chunk]);
      if (start.length < UTF16_MARK_BYTES) continue;
      const encoding = fileEncoding(start);
      if (encoding !== 'utf-8') decoder = new TextDecoder(encoding, { fatal: true });
      [chunk, start] = [start, null];
    }
    yield decoder === null ? chunk : transcode(decoder, chunk);
  }
  if (decoder !== null) transcode(decoder, undefined);
  else if (start !== null) yield start;
}

/** An undefined `chunk` marks the end of the input. */
function transcode(decoder: TextDecoder, chunk: Uint8Array | undefined): Uint8Array {
  try {
    return encodeUtf8(decoder.decode(chunk, { stream: chunk !== undefined }));
  } catch {
    throw new FileContentError('not valid UTF-16; the file may be truncated or binary');
  }
}
