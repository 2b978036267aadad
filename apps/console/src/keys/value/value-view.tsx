/** A value by what it is. The guess can be changed; the choice stands in the address. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { decodeUtf8, shownBytes, textOf } from '@conclave/base';
import { indentedJson } from '@conclave/diff-export';
import { Select } from '../../parts/controls.js';
import { bytesBlob, download } from '../../parts/download.js';
import { bytesText } from '../../parts/units.js';
import { goWith, place } from '../../place.js';
import { Certificates } from './certificates.js';
import { Code } from './code.js';
import type { Language } from './draft.js';
import { hexLines } from './hex-lines.js';
import { Message } from './message.js';
import { KINDS, KIND_NAMES, type Kind, kindOfValue } from './value-kind.js';

interface ValueViewProps {
  /** The key. */
  readonly name: Uint8Array;
  readonly value: Uint8Array;
}

/** More of a value is shown when asked for. */
const SHOWN_BYTES = 2 * 1024 * 1024;
const SHOWN_HEX_BYTES = 256 * 1024;

export function ValueView({ name, value }: ValueViewProps): VNode {
  const guess = useMemo(() => kindOfValue(value), [value]);
  const chosen = KINDS.find((kind) => kind === place.value.params['as']);
  const kind = chosen ?? guess;
  const kinds = KINDS.map((one) => [one, KIND_NAMES[one]] as const);
  return (
    <div class="value">
      <div class="value-head">
        <label class="check">
          View as
          <Select
            value={chosen ?? ''}
            of={[['', `${KIND_NAMES[guess]} (detected)`], ...kinds]}
            onChange={(as) => goWith({ as }, 'replace')}
          />
        </label>
        <button
          type="button"
          class="small"
          onClick={() => download(shownBytes(name), endingOf(kind), bytesBlob(value))}
        >
          Download
        </button>
      </div>
      <ByKind key={kind} kind={kind} value={value} />
    </div>
  );
}

function endingOf(kind: Kind): string {
  const endings = { json: '.json', yaml: '.yaml', text: '.txt', certificate: '.pem' } as const;
  return kind in endings ? endings[kind as keyof typeof endings] : '.bin';
}

function ByKind({ kind, value }: { readonly kind: Kind; readonly value: Uint8Array }): VNode {
  if (value.length === 0) return <p class="muted">The value is empty.</p>;
  switch (kind) {
    case 'hex':
      return (
        <Part value={value} max={SHOWN_HEX_BYTES}>
          {(part) => <Code text={hexLines(part)} language="text" label="Hex dump" wraps={false} />}
        </Part>
      );
    case 'protobuf':
      return <Message value={value} />;
    case 'certificate':
      return (
        <>
          <Certificates text={decodeUtf8(value)} />
          <TextPart value={value} language="text" />
        </>
      );
    default:
      return <TextPart value={value} language={kind} />;
  }
}

interface TextPartProps {
  readonly value: Uint8Array;
  readonly language: Language;
}

function TextPart({ value, language }: TextPartProps): VNode {
  return (
    <Part value={value} max={SHOWN_BYTES}>
      {(part, isWhole) => <TextCode value={part} language={language} isWhole={isWhole} />}
    </Part>
  );
}

function TextCode({
  value,
  language,
  isWhole,
}: TextPartProps & { readonly isWhole: boolean }): VNode {
  const [text, isJson] = useMemo(() => {
    const plain = textOf(value) ?? (isWhole ? shownBytes(value) : decodeUtf8(value));
    const lines = language === 'json' && isWhole ? indentedJson(plain)?.trimEnd() : undefined;
    // Of the last line its end alone is no line to show.
    return [lines ?? plain.replace(/\r?\n$/, ''), lines !== undefined];
  }, [value, language, isWhole]);
  return (
    <>
      {language === 'json' && isWhole && !isJson && (
        <p class="muted">The value is not a JSON object or array.</p>
      )}
      <Code text={text} language={language} label="Value" />
    </>
  );
}

interface PartProps {
  readonly value: Uint8Array;
  readonly max: number;
  readonly children: (part: Uint8Array, isWhole: boolean) => ComponentChildren;
}

/** The beginning of a long value; all of it if somebody wants it. */
function Part({ value, max, children }: PartProps): VNode {
  const [isWhole, setWhole] = useState(false);
  const isCut = value.length > max && !isWhole;
  const part = useMemo(() => (isCut ? value.subarray(0, max) : value), [value, isCut, max]);
  return (
    <>
      {children(part, !isCut)}
      {isCut && (
        <p class="row">
          <span class="muted">
            Showing the first {bytesText(max)} of {bytesText(value.length)}.
          </span>
          <button type="button" class="small" onClick={() => setWhole(true)}>
            Show all
          </button>
        </p>
      )}
    </>
  );
}
