/** The commands that model clients propose, and their fixed-layout encoding in log entries. */
import { assert } from '@conclave/base';

export const Op = { PUT: 1, DELETE: 2, ADD: 3, CAS: 4, COMPACT: 5 } as const;
export type Op = (typeof Op)[keyof typeof Op];

/**
 * One operation in a client session. `sequence` increases with each operation; retries reuse it.
 */
export interface Command {
  readonly op: Op;
  readonly client: number;
  readonly sequence: number;
  readonly key: number;
  /** The value to put, the amount to add, or the revision to compact at. */
  readonly value: number;
  /** For CAS, the expected modification revision. */
  readonly expected: number;
}

export const COMMAND_BYTES = 13;

/** Appends `padding` zero bytes, so that entries vary in size. */
export function encodeCommand(command: Command, padding: number): Uint8Array {
  const { op, client, sequence, key, value, expected } = command;
  assert(
    client < 0x100 && sequence < 0x1_0000 && key < 0x100,
    'encodeCommand: a field is out of range',
  );
  const bytes = new Uint8Array(COMMAND_BYTES + padding);
  bytes[0] = op;
  bytes[1] = client;
  bytes[2] = sequence >>> 8;
  bytes[3] = sequence;
  bytes[4] = key;
  put32(bytes, 5, value);
  put32(bytes, 9, expected);
  return bytes;
}

export function decodeCommand(bytes: Uint8Array): Command {
  assert(bytes.length >= COMMAND_BYTES, 'decodeCommand: the command is truncated');
  return {
    op: bytes[0] as Op,
    client: bytes[1] as number,
    sequence: commandSequence(bytes),
    key: bytes[4] as number,
    value: get32(bytes, 5),
    expected: get32(bytes, 9),
  };
}

/** Reads a field of an encoded command without allocating. */
export function commandClient(bytes: Uint8Array): number {
  return bytes[1] as number;
}

export function commandSequence(bytes: Uint8Array): number {
  return ((bytes[2] as number) << 8) | (bytes[3] as number);
}

export function get32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] as number) << 24) |
    ((bytes[at + 1] as number) << 16) |
    ((bytes[at + 2] as number) << 8) |
    (bytes[at + 3] as number)
  );
}

function put32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}
