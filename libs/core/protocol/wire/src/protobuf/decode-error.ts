import { ConclaveError } from '@conclave/base';

/**
 * Thrown by every decoder in this package for malformed input.
 *
 * Protobuf errors use the messages of etcd's decoder, because clients receive them after `grpc:
 * error unmarshalling request: `. Match on the class or on `code`.
 */
export class DecodeError extends ConclaveError<'decode'> {
  constructor(message: string) {
    super('decode', message);
  }
}

/** A separate function keeps the decoders small enough to be inlined. */
export function failDecode(message: string): never {
  throw new DecodeError(message);
}
