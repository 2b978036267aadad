/** A reference model of etcd's v2 keys: a flat table of paths. Its events omit TTLs. */
import type { V2Request } from '@conclave/wire';

interface Row {
  /** Null for a directory. */
  value: string | null;
  readonly created: number;
  modified: number;
  ends: bigint;
}

export interface NodeJson {
  readonly key: string;
  readonly value?: string;
  readonly dir?: true;
  readonly modifiedIndex: number;
  readonly createdIndex: number;
}

export type NaiveResponse =
  | { readonly action: string; readonly node: NodeJson; readonly prevNode?: NodeJson }
  | { readonly code: number; readonly cause: string };

const EARLIEST = 946_684_800_000_000_000n;

export class NaiveV2 {
  index: number;
  readonly rows = new Map<string, Row>();

  constructor(index: number) {
    this.index = index;
  }

  change(request: V2Request): NaiveResponse | null {
    if (request.method === 'SYNC') {
      this.#expire(request.time);
      return null;
    }
    const path = request.path === '/' ? '' : request.path;
    const isCompared = request.prevValue !== '' || request.prevIndex !== 0;
    const isRefresh = request.refresh === true;
    if (request.method === 'POST') {
      const name = String(this.index + 1).padStart(20, '0');
      return this.#make(`${path}/${name}`, 'create', request, request.val);
    }
    const row = this.rows.get(path);
    if (request.method === 'PUT' && request.prevExist === false) {
      return this.#make(path, 'create', request, request.val);
    }
    if (request.method === 'PUT' && request.prevExist === null && !isCompared) {
      const missing = this.#missing(path);
      if (missing !== null && (isRefresh || missing.code !== 100)) return missing;
      const value = isRefresh ? (row?.value ?? '') : request.val;
      return this.#make(path, 'set', request, value);
    }
    if (path === '' && !(request.method === 'DELETE' && isCompared))
      return { code: 107, cause: '/' };
    const missing = this.#missing(path);
    if (missing !== null) return missing;
    if (path === '' || row === undefined) return { code: 102, cause: path };
    if (isCompared) {
      if (row.value === null) return { code: 102, cause: path };
      const faults = [
        ...(request.prevValue === '' || request.prevValue === row.value
          ? []
          : [`[${request.prevValue} != ${row.value}]`]),
        ...(request.prevIndex === 0 || request.prevIndex === row.modified
          ? []
          : [`[${request.prevIndex} != ${row.modified}]`]),
      ];
      if (faults.length > 0) return { code: 101, cause: faults.join(' ') };
    }
    if (request.method === 'DELETE') {
      const below = [...this.rows.keys()].filter((other) => other.startsWith(`${path}/`));
      if (row.value === null && !request.recursive) {
        if (!request.dir) return { code: 102, cause: path };
        if (below.length > 0) return { code: 108, cause: path };
      }
      return this.#remove(path, row, isCompared ? 'compareAndDelete' : 'delete');
    }
    if (row.value === null && request.val !== '') return { code: 102, cause: path };
    const prevNode = toJson(path, row);
    const modifiedIndex = ++this.index;
    if (row.value !== null) {
      if (!isRefresh) row.value = request.val;
      row.modified = modifiedIndex;
    }
    row.ends = request.expiration;
    const node = { ...toJson(path, row), modifiedIndex };
    return { action: isCompared ? 'compareAndSwap' : 'update', node, prevNode };
  }

  #make(path: string, action: string, request: V2Request, value: string): NaiveResponse {
    if (path === '') return { code: 107, cause: '/' };
    const above = parents(path);
    const file = above.find((dir) => typeof this.rows.get(dir)?.value === 'string');
    if (file !== undefined) return { code: 104, cause: file };
    const before = this.rows.get(path);
    if (before !== undefined && action === 'create') return { code: 105, cause: path };
    if (before?.value === null) return { code: 102, cause: path };
    const index = ++this.index;
    for (const dir of above) {
      if (this.rows.has(dir)) continue;
      this.rows.set(dir, { value: null, created: index, modified: index, ends: 0n });
    }
    const ends = request.expiration < EARLIEST ? 0n : request.expiration;
    const row = { value: request.dir ? null : value, created: index, modified: index, ends };
    this.rows.set(path, row);
    const node = toJson(path, row);
    return before === undefined
      ? { action, node }
      : { action, node, prevNode: toJson(path, before) };
  }

  #remove(path: string, row: Row, action: string): NaiveResponse {
    for (const other of [...this.rows.keys()]) {
      if (other === path || other.startsWith(`${path}/`)) this.rows.delete(other);
    }
    const { value: _, ...node } = { ...toJson(path, row), modifiedIndex: ++this.index };
    return { action, node, prevNode: toJson(path, row) };
  }

  #expire(time: bigint): void {
    for (;;) {
      const due = [...this.rows].filter(([, { ends }]) => ends !== 0n && ends <= time);
      const [first] = due.sort(([a, x], [b, y]) => {
        return Number(x.ends - y.ends) || x.created - y.created || a.length - b.length;
      });
      if (first === undefined) return;
      this.#remove(first[0], first[1], 'expire');
    }
  }

  #missing(path: string): { readonly code: number; readonly cause: string } | null {
    for (const step of [...parents(path), path]) {
      if (step === '') continue;
      const row = this.rows.get(step);
      if (row === undefined) return { code: 100, cause: step };
      if (row.value !== null && step !== path) return { code: 104, cause: step };
    }
    return null;
  }
}

function parents(path: string): string[] {
  const names = path.split('/').slice(1, -1);
  return names.map((_, i) => `/${names.slice(0, i + 1).join('/')}`);
}

function toJson(key: string, { value, created, modified }: Row): NodeJson {
  const rest = { modifiedIndex: modified, createdIndex: created };
  return value === null ? { key, dir: true, ...rest } : { key, value, ...rest };
}
