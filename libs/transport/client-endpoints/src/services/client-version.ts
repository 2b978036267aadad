/**
 * Counts calls by their `client-api-version` metadata in `etcd_server_client_requests_total`. The
 * label is untrusted input, so its format and its cardinality are limited.
 */
import {
  fromByteString,
  type Metadata,
  type Probe,
  type ProbeSeries,
  seriesOf,
} from '@conclave/base';

const VERSIONS_MAX = 64;
/** Above `VERSIONS_MAX`, only these 20 labels are added, so invented versions cannot hide real ones. */
const MINOR_VERSION = /^3\.1?\d(?!\d)/;
const VERSION_CHARS_MAX = 32;
const UNKNOWN = 'unknown';

/** Each series is created by its first call. */
interface VersionSeries {
  readonly version: string;
  unary: ProbeSeries | null;
  stream: ProbeSeries | null;
}

function emptySeries(version: string): VersionSeries {
  return { version, unary: null, stream: null };
}

/** A header value is a byte string, with one character per byte. */
function isUtf8(value: string): boolean {
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(fromByteString(value));
    return true;
  } catch {
    return false;
  }
}

function isVersion(value: string): boolean {
  return value.length <= VERSION_CHARS_MAX && /^[0-9]+\.[0-9]+[0-9A-Za-z.+-]*$/.test(value);
}

export class ClientVersions {
  readonly #probe: Probe;
  readonly #unknown = emptySeries(UNKNOWN);
  readonly #known = new Map<string, VersionSeries>();

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /**
   * Returns the series that counts calls with this metadata, or null if the version is not UTF-8.
   */
  seriesOf(metadata: Metadata, isUnary: boolean): ProbeSeries | null {
    const version = metadata.get('client-api-version');
    let entry = version === undefined ? this.#unknown : this.#known.get(version);
    if (entry === undefined) {
      if (!isUtf8(version as string)) return null;
      entry = this.#register(version as string);
    }
    if (isUnary) return (entry.unary ??= this.#series(entry, 'unary'));
    return (entry.stream ??= this.#series(entry, 'stream'));
  }

  #series({ version }: VersionSeries, type: string): ProbeSeries {
    const labels = Object.freeze({ type, client_api_version: version });
    return seriesOf(this.#probe, 'etcd_server_client_requests_total', labels);
  }

  #register(version: string): VersionSeries {
    if (!isVersion(version)) return this.#unknown;
    const label = this.#known.size < VERSIONS_MAX ? version : MINOR_VERSION.exec(version)?.[0];
    if (label === undefined) return this.#unknown;
    const entry = this.#known.get(label) ?? emptySeries(label);
    this.#known.set(label, entry);
    return entry;
  }
}
