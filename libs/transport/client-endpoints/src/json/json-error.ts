import { ConclaveError } from '@conclave/base';
import { OPEN_BRACE, OPEN_BRACKET, QUOTE } from './characters.js';

/** Invalid JSON from a client. Uses the error texts of Go's encoding/json where it has one. */
export class JsonError extends ConclaveError<'json'> {
  constructor(message: string) {
    super('json', message);
  }
}

/** Rejects a value whose type does not match its field. */
export function mismatch(what: string, goType: string): never {
  throw new JsonError(`json: cannot unmarshal ${what} into Go value of type ${goType}`);
}

/** Returns the JSON type of the value that starts with this byte. */
export function kindOf(first: number): string {
  if (first === OPEN_BRACE) return 'object';
  if (first === OPEN_BRACKET) return 'array';
  if (first === QUOTE) return 'string';
  if (first === 0x74 || first === 0x66) return 'bool';
  return first === 0x6e ? 'null' : 'number';
}
