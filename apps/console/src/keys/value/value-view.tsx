/** Displays a value in its detected format. The `as` URL parameter overrides the format. */
import { decodeStrictUtf8, decodeUtf8, escapeBytes } from '@conclave/base';
import {
  indentedJson,
  kubernetesFormat,
  kubernetesValue,
  readableValue,
} from '@conclave/diff-export';
import { signal } from '@preact/signals';
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { Select } from '../../components/controls.js';
import { bytesBlob, downloadAs } from '../../components/download.js';
import { Facts, Tag, type Tone } from '../../components/layout.js';
import { DecodedObject } from '../../components/value-diff.js';
import { countOf, formatBytes, timeText } from '../../format/units.js';
import { route, updateParams } from '../../route.js';
import { Code } from '../edit/code.js';
import type { Language } from '../edit/draft.js';
import { type ParsedCertificate, parseCertificates } from './certificate.js';
import type { MessageTypes } from './protobuf-types.js';
import {
  KINDS,
  KIND_NAMES,
  type ValueKind,
  detectValueKind,
  hexDump,
  rawMessageText,
} from './value-kind.js';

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

/** Shows a Kubernetes object as YAML. */
export function KubernetesView({ value }: { readonly value: Uint8Array }): VNode {
  const isSecret = useMemo(() => kubernetesFormat(value)?.isSecret === true, [value]);
  return (
    <DecodedObject
      values={[value]}
      isSecret={isSecret}
      decode={(options) => readableValue(value, options)}
    >
      {(text) =>
        text === null ? (
          <p class="muted">
            The value cannot be shown as a Kubernetes object. Select another view.
          </p>
        ) : (
          <Code text={text.replace(/\n$/, '')} language="yaml" label="Kubernetes object" />
        )
      }
    </DecodedObject>
  );
}

// Shows the subject, issuer and expiry of each certificate in a value.

const DAY_MS = 86_400_000;
const SOON_DAYS = 30;

export function Certificates({ text }: { readonly text: string }): VNode {
  return (
    <ol class="certificates">
      {parseCertificates(text).map((one, at) => (
        <li key={at}>
          {one === null ? (
            <p class="muted">This certificate could not be parsed.</p>
          ) : (
            <CertificateDetails of={one} />
          )}
        </li>
      ))}
    </ol>
  );
}

function CertificateDetails({ of: one }: { readonly of: ParsedCertificate }): VNode {
  const [tone, left] = validityStatus(one, Date.now());
  const isSelfSigned = one.issuer === one.subject;
  return (
    <Facts
      of={[
        ['Subject', one.subject],
        ...(one.names.length === 0 ? [] : [['Alternative names', one.names.join(', ')] as const]),
        ['Issuer', isSelfSigned ? 'Self-signed' : one.issuer],
        [
          'Expires',
          <>
            {timeText(one.untilMs)} <Tag tone={tone}>{left}</Tag>
          </>,
        ],
      ]}
    />
  );
}

function validityStatus(
  { fromMs, untilMs }: ParsedCertificate,
  nowMs: number,
): readonly [Tone, string] {
  if (nowMs < fromMs) return ['warn', 'not yet valid'];
  const days = Math.floor((untilMs - nowMs) / DAY_MS);
  if (nowMs > untilMs) return ['bad', 'expired'];
  return [days < SOON_DAYS ? 'warn' : 'good', `${countOf(days, 'day')} left`];
}

// Shows a protobuf value with field numbers, or with names from a user-supplied descriptor set.

/** The loaded descriptor set applies to all values until the page is closed. */
const types = signal<MessageTypes | null>(null);

export function ProtobufView({ value }: { readonly value: Uint8Array }): VNode {
  const object = useMemo(() => kubernetesValue(value), [value]);
  const bytes = object?.raw ?? value;
  const known = types.value;
  const guess = useMemo(() => {
    if (known === null) return null;
    return (object === null ? null : known.typeOfObject(object)) ?? known.guess(bytes);
  }, [known, object, bytes]);
  const name = route.value.params['type'] ?? guess ?? '';
  const [text, isJson] = useMemo(() => {
    const typed = known === null || name === '' ? null : known.toJsonText(name, bytes);
    return [typed ?? rawMessageText(bytes) ?? hexDump(bytes), typed !== null];
  }, [known, name, bytes]);
  return (
    <>
      {object !== null && (
        <Facts
          of={[
            ['Kubernetes kind', `${object.kind} (${object.apiVersion})`],
            ['Object size', formatBytes(bytes.length)],
          ]}
        />
      )}
      <div class="row">
        {known !== null && (
          <label class="check">
            Message type
            <Select
              value={name}
              options={[['', 'Unknown'], ...known.names.map((one) => [one, one] as const)]}
              onChange={(type) => updateParams({ type }, 'replace')}
            />
          </label>
        )}
        <DescriptorSetPicker isFirst={known === null} />
      </div>
      {known !== null && name !== '' && !isJson && (
        <p class="muted">The value does not match this message type. Showing raw field numbers.</p>
      )}
      <Code text={text} language={isJson ? 'json' : 'text'} label="Decoded message" />
    </>
  );
}

function DescriptorSetPicker({ isFirst }: { readonly isFirst: boolean }): VNode {
  const [problem, setProblem] = useState('');
  const load = async (file: File): Promise<void> => {
    try {
      const { MessageTypes: Types } = await import('./protobuf-types.js');
      types.value = await Types.read(file);
      setProblem('');
    } catch (error) {
      setProblem((error as Error).message);
    }
  };
  return (
    <>
      <label class="file" title="A file generated by protoc --descriptor_set_out --include_imports">
        {isFirst ? 'Load a descriptor set to show field names' : 'Load another descriptor set'}
        <input
          type="file"
          onChange={(event) => {
            const file = event.currentTarget.files?.[0];
            if (file !== undefined) void load(file);
          }}
        />
      </label>
      {problem !== '' && (
        <p class="fault" role="alert">
          {problem}
        </p>
      )}
    </>
  );
}
