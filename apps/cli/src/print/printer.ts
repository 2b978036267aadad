/** Prints responses in the format that `--write-out` selects, byte for byte as etcdctl does. */
import { type Codec, LeaseRevokeResponse } from '@conclave/wire';
import { EXIT_BAD_FEATURE, ExitFault } from '../subcommand/errors.js';
import type { Output } from '../terminal/output.js';
import { FIELDS } from './fields.js';
import { writeJson } from './json.js';
import { type Asked, Page, type Writer, type Writers } from './print-buffer.js';
import { writeProtobuf } from './protobuf.js';
import { SIMPLE } from './simple.js';
import { TABLES } from './table.js';

export const FORMS = ['simple', 'json', 'fields', 'protobuf', 'table'] as const;
export type Form = (typeof FORMS)[number];

/** Parses the value of `--write-out`. */
export function readForm(text: string): Form {
  const form = FORMS.find((known) => known === text);
  if (form === undefined) throw new ExitFault('unsupported output format', EXIT_BAD_FEATURE);
  return form;
}

export function unsupportedForm(form: Form): ExitFault {
  return new ExitFault(`${form} not supported as output format`, EXIT_BAD_FEATURE);
}

const BY_KIND: Readonly<Record<Exclude<Form, 'json' | 'protobuf'>, Writers>> = {
  simple: SIMPLE,
  fields: FIELDS,
  table: TABLES,
};

/** Throws if etcdctl cannot print this type of response in `form`. */
export function requireForm(form: Form, answer: Pick<Codec<unknown>, 'typeName'>): void {
  const isThere =
    form === 'json' ||
    (form === 'protobuf'
      ? answer.typeName !== LeaseRevokeResponse.typeName
      : BY_KIND[form].has(answer.typeName));
  if (!isThere) throw unsupportedForm(form);
}

export class Printer {
  readonly form: Form;
  /** Prints keys and values as `\x61`, and IDs in hex. */
  readonly hex: boolean;
  readonly #out: Output;

  constructor(form: Form, hex: boolean, out: Output) {
    this.form = form;
    this.hex = hex;
    this.#out = out;
  }

  /** Prints immediately. The response must support the format; see `requireFormat`. */
  show<T extends object>(codec: Codec<T>, message: T, asked: Asked = {}): void {
    const page = new Page(this.hex, this.#out, asked);
    if (this.form === 'json') writeJson(codec.typeName, message, page);
    else if (this.form === 'protobuf') writeProtobuf(codec, message, page);
    else {
      const write = BY_KIND[this.form].get(codec.typeName) as Writer<T> | undefined;
      if (write === undefined) throw unsupportedForm(this.form);
      write(message, page);
    }
    page.end();
  }
}
