/** Displays a value in its detected format. The `as` URL parameter overrides the format. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { decodeUtf8, escapeBytes, decodeStrictUtf8 } from '@conclave/base';
import { indentedJson, kubernetesFormat } from '@conclave/diff-export';
import { Select } from '../../components/controls.js';
import { bytesBlob, downloadAs } from '../../components/download.js';
import { formatBytes } from '../../format/units.js';
import { updateParams, route } from '../../route.js';
import { Certificates } from './certificates.js';
import { Code } from '../edit/code.js';
import type { Language } from '../edit/draft.js';
import { hexDump } from './hex-dump.js';
import { KubernetesView } from './kubernetes-view.js';
import { ProtobufView } from './protobuf-view.js';
import { KINDS, KIND_NAMES, type ValueKind, detectValueKind } from './value-kind.js';

interface ValueViewProps {
  /** The key. */
  readonly name: Uint8Array;
  readonly value: Uint8Array;
}

/** The rest of a larger value is shown on request. */
const SHOWN_BYTES = 2 * 1024 * 1024;
const SHOWN_HEX_BYTES = 256 * 1024;

export function ValueView({ name, value }: ValueViewProps): VNode {
  const encoding = useMemo(() => detectValueKind(value), [value]);
  const isObject = useMemo(() => kubernetesFormat(value) !== null, [value]);
  const guess = isObject ? 'kubernetes' : encoding;
  const selected = KINDS.find((kind) => kind === route.value.params['as']);
  const kind = selected ?? guess;
  const extension = fileExtension(kind === 'kubernetes' ? encoding : kind);
  const kinds = KINDS.map((one) => [one, KIND_NAMES[one]] as const);
  return (
    <div class="value">
      <div class="value-head">
        <label class="check">
          View as
          <Select
            value={selected ?? ''}
            options={[['', `${KIND_NAMES[guess]} (detected)`], ...kinds]}
            onChange={(as) => updateParams({ as }, 'replace')}
          />
        </label>
        <button
          type="button"
          class="small"
          onClick={() => downloadAs(escapeBytes(name), extension, bytesBlob(value))}
        >
          Download
        </button>
      </div>
      <ByKind key={kind} kind={kind} value={value} />
    </div>
  );
}

function fileExtension(kind: ValueKind): string {
  const extensions = { json: '.json', yaml: '.yaml', text: '.txt', certificate: '.pem' } as const;
  return kind in extensions ? extensions[kind as keyof typeof extensions] : '.bin';
}

function ByKind({ kind, value }: { readonly kind: ValueKind; readonly value: Uint8Array }): VNode {
  if (value.length === 0) return <p class="muted">The value is empty.</p>;
  switch (kind) {
    case 'hex':
      return (
        <Truncated value={value} max={SHOWN_HEX_BYTES}>
          {(part) => <Code text={hexDump(part)} language="text" label="Hex dump" wraps={false} />}
        </Truncated>
      );
    case 'kubernetes':
      return <KubernetesView value={value} />;
    case 'protobuf':
      return <ProtobufView value={value} />;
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
    <Truncated value={value} max={SHOWN_BYTES}>
      {(part, isComplete) => <TextCode value={part} language={language} isComplete={isComplete} />}
    </Truncated>
  );
}

function TextCode({
  value,
  language,
  isComplete,
}: TextPartProps & { readonly isComplete: boolean }): VNode {
  const [text, isJson] = useMemo(() => {
    const plain = decodeStrictUtf8(value) ?? (isComplete ? escapeBytes(value) : decodeUtf8(value));
    const lines = language === 'json' && isComplete ? indentedJson(plain)?.trimEnd() : undefined;
    // A trailing newline would show as an empty line.
    return [lines ?? plain.replace(/\r?\n$/, ''), lines !== undefined];
  }, [value, language, isComplete]);
  return (
    <>
      {language === 'json' && isComplete && !isJson && (
        <p class="muted">The value is not a JSON object or array.</p>
      )}
      <Code text={text} language={language} label="Value" />
    </>
  );
}

interface TruncatedProps {
  readonly value: Uint8Array;
  readonly max: number;
  readonly children: (part: Uint8Array, isComplete: boolean) => ComponentChildren;
}

/** Shows the first `max` bytes of a value, with a button to show the rest. */
function Truncated({ value, max, children }: TruncatedProps): VNode {
  const [isComplete, setShowAll] = useState(false);
  const isTruncated = value.length > max && !isComplete;
  const part = useMemo(
    () => (isTruncated ? value.subarray(0, max) : value),
    [value, isTruncated, max],
  );
  return (
    <>
      {children(part, !isTruncated)}
      {isTruncated && (
        <p class="row">
          <span class="muted">
            Showing the first {formatBytes(max)} of {formatBytes(value.length)}.
          </span>
          <button type="button" class="small" onClick={() => setShowAll(true)}>
            Show all
          </button>
        </p>
      )}
    </>
  );
}
