/**
 * Decodes messages with a `FileDescriptorSet`, as written by `protoc --descriptor_set_out=FILE
 * --include_imports`. This module is loaded on demand.
 */
import { type FileRegistry, createFileRegistry, fromBinary, toJson } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import type { KubernetesValue } from '@conclave/diff-export';

const FILE_BYTES_MAX = 64 * 1024 * 1024;
/** Above these limits, the user must select the type. */
const GUESS_BYTES_MAX = 64 * 1024;
const GUESS_TYPES_MAX = 500;

export class MessageTypes {
  readonly names: readonly string[];
  readonly #registry: FileRegistry;

  static async read(file: Blob): Promise<MessageTypes> {
    if (file.size > FILE_BYTES_MAX)
      throw new Error(`The file exceeds the limit of 64 MiB. ${DESCRIPTOR_HINT}`);
    return new MessageTypes(new Uint8Array(await file.arrayBuffer()));
  }

  /** Throws if the file is not a descriptor set with at least one message type. */
  constructor(file: Uint8Array) {
    this.#registry = parseRegistry(file);
    const messages = [...this.#registry].filter(({ kind }) => kind === 'message');
    this.names = messages.map(({ typeName }) => typeName).sort();
    if (this.names.length === 0)
      throw new Error(`The descriptor set contains no message types. ${DESCRIPTOR_HINT}`);
  }

  /** Returns indented JSON, or null if the bytes do not match the type. */
  toJsonText(name: string, bytes: Uint8Array): string | null {
    const type = this.#registry.getMessage(name);
    if (type === undefined) return null;
    try {
      const message = fromBinary(type, bytes);
      // Use the .proto field names, because some tools omit the JSON names.
      const options = { registry: this.#registry, useProtoFieldName: true };
      return JSON.stringify(toJson(type, message, options), null, 2);
    } catch {
      return null;
    }
  }

  /** Returns the first type that declares every field of the message, or null. */
  guess(bytes: Uint8Array): string | null {
    if (bytes.length > GUESS_BYTES_MAX || this.names.length > GUESS_TYPES_MAX) return null;
    return this.names.find((name) => this.#hasAllFields(name, bytes)) ?? null;
  }

  /** Finds the type by Kubernetes' naming convention, such as `k8s.io.api.apps.v1.Deployment`. */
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
