/** Prints responses in the format that `--write-out` selects, byte for byte as etcdctl does. */
import {
  type Codec,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  ResponseHeader,
  WatchResponse,
} from '@conclave/wire';
import { EXIT_BAD_FEATURE, ExitError, formatAdvice } from '../subcommand/errors.js';
import type { Output } from '../terminal/output.js';
import { FIELDS } from './fields.js';
import { writeJson } from './json.js';
import { PrintBuffer, type PrintDetails, type Writer, type Writers, on } from './print-buffer.js';
import { SIMPLE } from './simple.js';
import { TABLES } from './table.js';

export const OUTPUT_FORMATS = ['simple', 'json', 'fields', 'protobuf', 'table'] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** Parses the value of `--write-out`, with etcdctl's errors. */
export function readFormat(text: string, accepted: readonly OutputFormat[]): OutputFormat {
  const format = accepted.find((known) => known === text);
  if (format !== undefined) return format;
  const isKnown = OUTPUT_FORMATS.some((known) => known === text);
  const message = isKnown ? `${text} not supported as output format` : 'unsupported output format';
  throw new ExitError(message, EXIT_BAD_FEATURE, formatAdvice(accepted, text));
}

export function formatsExcept(excluded: OutputFormat): readonly OutputFormat[] {
  return OUTPUT_FORMATS.filter((format) => format !== excluded);
}

const BY_KIND: Readonly<Record<Exclude<OutputFormat, 'json' | 'protobuf'>, Writers>> = {
  simple: SIMPLE,
  fields: FIELDS,
  table: TABLES,
};

/** Returns the formats in which etcdctl can print this type of response. */
export function formatsOf({ typeName }: Pick<Codec<unknown>, 'typeName'>): readonly OutputFormat[] {
  return OUTPUT_FORMATS.filter((format) => {
    if (format === 'protobuf') return typeName !== LeaseRevokeResponse.typeName;
    return format === 'json' || BY_KIND[format].has(typeName);
  });
}

export class Printer {
  readonly format: OutputFormat;
  /** Prints keys and values as `\x61`, and IDs in hex. */
  readonly hex: boolean;
  readonly #out: Output;

  constructor(format: OutputFormat, hex: boolean, out: Output) {
    this.format = format;
    this.hex = hex;
    this.#out = out;
  }

  /** Prints immediately. The response must support the format; see `formatsOf`. */
  show<T extends object>(codec: Codec<T>, message: T, details: PrintDetails = {}): void {
    const buffer = new PrintBuffer(this.hex, this.#out, details);
    if (this.format === 'json') writeJson(codec.typeName, message, buffer);
    else if (this.format === 'protobuf') writeProtobuf(codec, message, buffer);
    else {
      const write = BY_KIND[this.format].get(codec.typeName) as Writer<T> | undefined;
      if (write === undefined) readFormat(this.format, formatsOf(codec));
      else write(message, buffer);
    }
    buffer.end();
  }
}

// `-w protobuf`: the encoded message, without a newline.

/** For lease responses, etcdctl writes only the header. */
const header: Writer<{ readonly header: ResponseHeader | null }> = (response, buffer) =>
  buffer.raw(ResponseHeader.encode(response.header ?? ResponseHeader.create()));

const CUSTOM_WRITERS: Writers = new Map([
  on(LeaseGrantResponse, header),
  on(LeaseKeepAliveResponse, header),
  on(LeaseTimeToLiveResponse, header),
  on(LeaseLeasesResponse, header),
  on(WatchResponse, (response, buffer) => {
    // etcd's client library does not expose these fields, so etcdctl omits them.
    const shown = { ...response, watchId: 0, cancelReason: '', fragment: false };
    buffer.raw(WatchResponse.encode(shown));
  }),
]);

export function writeProtobuf<T>(codec: Codec<T>, message: T, buffer: PrintBuffer): void {
  const own = CUSTOM_WRITERS.get(codec.typeName) as Writer<T> | undefined;
  if (own !== undefined) own(message, buffer);
  else buffer.raw(codec.encode(message));
}
