// Types of the parts of workload.cjs that TypeScript modules use.

export const PUT: string;
export const RANGE: string;
export const STATUS: string;
export const TXN: string;
export function bytesField(field: number, bytes: Buffer): Buffer;
export function numberField(field: number, value: number | bigint): Buffer;
export function putMessage(key: Buffer, value: Buffer): Buffer;
export function rangeMessage(
  key: Buffer,
  options?: { rangeEnd?: Buffer; countOnly?: boolean },
): Buffer;
export function decodeMessage(bytes: Buffer): Map<number, bigint | Buffer>;

export class Workload {
  constructor(options: { command: 'put'; keySize: number; valSize: number; keys: number });
  readonly missing: number;
}
