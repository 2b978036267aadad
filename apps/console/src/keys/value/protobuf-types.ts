/**
 * Messages shown by their types, which a user brings as a `FileDescriptorSet`: the file that
 * `protoc --descriptor_set_out=FILE --include_imports` writes. Loaded when the first one is brought.
 */
import { type FileRegistry, createFileRegistry, fromBinary, toJson } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import type { KubernetesValue } from './kubernetes-value.js';

/** Beyond them a type is not looked for, but chosen. */
const GUESS_BYTES_MAX = 64 * 1024;
const GUESS_TYPES_MAX = 500;

export class MessageTypes {
  readonly names: readonly string[];
  readonly #registry: FileRegistry;

  /** Throws if that is no such file. */
  constructor(file: Uint8Array) {
    this.#registry = parseRegistry(file);
    const messages = [...this.#registry].filter(({ kind }) => kind === 'message');
    this.names = messages.map(({ typeName }) => typeName).sort();
    if (this.names.length === 0)
      throw new Error(`The descriptor set contains no message types. ${DESCRIPTOR_HINT}`);
  }

  /** As JSON, in lines. Null: the bytes are no such message. */
  toJsonText(name: string, bytes: Uint8Array): string | null {
    const type = this.#registry.getMessage(name);
    if (type === undefined) return null;
    try {
      const message = fromBinary(type, bytes);
      // The names as in the .proto file; other tools may have left out those for JSON.
      const options = { registry: this.#registry, useProtoFieldName: true };
      return JSON.stringify(toJson(type, message, options), null, 2);
    } catch {
      return null;
    }
  }

  /** The first type that has all fields of the message; null: none has. */
  guess(bytes: Uint8Array): string | null {
    if (bytes.length > GUESS_BYTES_MAX || this.names.length > GUESS_TYPES_MAX) return null;
    return this.names.find((name) => this.#hasAllFields(name, bytes)) ?? null;
  }

  /** By the names that Kubernetes gives its types, such as `k8s.io.api.apps.v1.Deployment`. */
  typeOfObject({ apiVersion, kind }: KubernetesValue): string | null {
    const ending = `.${apiVersion.split('/').at(-1)}.${kind}`;
    return this.names.find((name) => name.endsWith(ending)) ?? null;
  }

  #hasAllFields(name: string, bytes: Uint8Array): boolean {
    const type = this.#registry.getMessage(name);
    if (type === undefined) return false;
    try {
      return fromBinary(type, bytes).$unknown === undefined;
    } catch {
      return false;
    }
  }
}

const DESCRIPTOR_HINT = 'Generate one with: protoc --descriptor_set_out=FILE --include_imports';

function parseRegistry(file: Uint8Array): FileRegistry {
  try {
    return createFileRegistry(fromBinary(FileDescriptorSetSchema, file));
  } catch (cause) {
    throw new Error(`Invalid descriptor set (${(cause as Error).message}). ${DESCRIPTOR_HINT}`, {
      cause,
    });
  }
}
