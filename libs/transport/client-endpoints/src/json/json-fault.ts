import { ConclaveError } from '@conclave/base';
import { OPEN_BRACE, OPEN_BRACKET, QUOTE } from './characters.js';

/** What is wrong with JSON that a client sent, in the words of Go's encoding/json where it has some. */
export class JsonFault extends ConclaveError<'json'> {
  constructor(message: string) {
    super('json', message);
  }
}

/** Refuses a value of another type than its field has. */
export function mismatch(what: string, goType: string): never {
  throw new JsonFault(`json: cannot unmarshal ${what} into Go value of type ${goType}`);
}

/** What kind of value begins with that byte. */
export function kindOf(first: number): string {
  if (first === OPEN_BRACE) return 'object';
  if (first === OPEN_BRACKET) return 'array';
  if (first === QUOTE) return 'string';
  if (first === 0x74 || first === 0x66) return 'bool';
  return first === 0x6e ? 'null' : 'number';
}
