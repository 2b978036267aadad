/** A fake server for key tree tests. */
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { type TreeRequest, TreeResponse, type TreeRow } from '@conclave/wire';

const NOTHING = new Uint8Array(0);
/** Selects all keys, grouped into folders. */
export const ROOT_QUERY = { folder: NOTHING, prefix: NOTHING, glob: NOTHING, delimiter: '/' };

/** Implements `Insight.Tree` on a list of keys. */
export class FakeTreeServer {
  revision = 5;
  requestCount = 0;
  /** If set, every request fails with this error. */
  failure: Error | null = null;
  /** Older revisions are compacted. */
  oldest = 0;
  readonly #levels = new Map<string, readonly TreeRow[]>();
  #keys: readonly string[];

  constructor(keys: readonly string[]) {
    this.#keys = keys.toSorted();
  }

  change(keys: readonly string[]): void {
    this.#keys = keys.toSorted();
    this.revision++;
    this.#levels.clear();
  }

  readonly fetchTree = async (request: Partial<TreeRequest>): Promise<TreeResponse> => {
    this.requestCount++;
    if (this.failure !== null) throw this.failure;
    if (request.revision && request.revision < this.oldest) {
      throw new ClientError('compacted', 'required revision has been compacted');
    }
    const { prefix = NOTHING, from = NOTHING, limit = 100, delimiter = '' } = request;
    const rows = this.#rows(decodeUtf8(prefix), delimiter);
    const first = decodeUtf8(from);
    const found = rows.findIndex(({ name }) => decodeUtf8(name) >= first);
    const named = found < 0 ? rows.length : found;
    const offset = from.length > 0 ? named : (request.offset ?? 0);
    return TreeResponse.create({
      revision: request.revision || this.revision,
      rows: rows.slice(offset, offset + limit),
      offset,
      rowCount: rows.length,
    });
  };

  #rows(prefix: string, delimiter: string): readonly TreeRow[] {
    const known = this.#levels.get(prefix);
    if (known !== undefined) return known;
    const rows = new Map<string, number>();
    for (const key of this.#keys) {
      if (!key.startsWith(prefix)) continue;
      const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
      const name = at < 0 ? key : key.slice(0, at + 1);
      rows.set(name, at < 0 ? 0 : (rows.get(name) ?? 0) + 1);
    }
    const level = [...rows].map(([name, keys]) => {
      return { name: encodeUtf8(name), keys, modRevision: 1, createRevision: 1, version: 1 };
    });
    this.#levels.set(prefix, level);
    return level;
  }
}
