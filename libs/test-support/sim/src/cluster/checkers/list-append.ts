/**
 * An Elle-style checker for append-only lists. Each key under `a/` holds unique elements. An append
 * writes back the list that it read plus one element, if the key is unchanged. The checker derives
 * a dependency graph from the observed lists, without using revisions:
 *
 * - ww: an append precedes the append of the next element.
 * - wr: an append precedes any operation that saw its element last in the list.
 * - rw: an operation that saw a list precedes the append of the next element.
 * - rt: an operation precedes every operation that was called after it returned.
 *
 * A cycle violates strict serializability; examples are a stale read and write skew. Duplicate
 * elements, and lists that are not prefixes of one another, are reported too.
 */
import { decodeUtf8, toByteString } from '@conclave/base';
import {
  type KeyValue,
  RangeRequest,
  RangeResponse,
  type RequestOp,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { Finding, Operation } from './history.js';

/** One operation's access to one list: the elements that it saw and the one that it appended. */
interface Access {
  readonly key: string;
  readonly seen: readonly string[];
  readonly appended: string | null;
}

interface Node {
  readonly op: Operation;
  readonly accesses: readonly Access[];
  readonly isDone: boolean;
}

export function isList(key: string): boolean {
  return key.startsWith('a/');
}

export function elementsOf(value: string): readonly string[] {
  return value === '' ? [] : value.split(' ');
}

export function checkLists(operations: readonly Operation[]): Finding[] {
  const checker = new ListAppendChecker(operations);
  return checker.run();
}

class ListAppendChecker {
  readonly #findings: Finding[] = [];
  readonly #nodes: Node[] = [];
  /** By key, the longest list that a successful operation read or wrote. */
  readonly #longest = new Map<string, readonly string[]>();
  /** By element, the node that appended it. */
  readonly #appender = new Map<string, number>();
  readonly #after: number[][] = [];

  constructor(operations: readonly Operation[]) {
    for (const op of operations) {
      const accesses = accessesOf(op);
      if (accesses.length === 0) continue;
      const at = this.#nodes.length;
      this.#nodes.push({ op, accesses, isDone: op.outcome.type === 'ok' });
      for (const { appended } of accesses) if (appended !== null) this.#appender.set(appended, at);
    }
  }

  run(): Finding[] {
    this.#order();
    // The graph is meaningless if the observed lists contradict each other.
    if (this.#findings.length === 0) this.#cycle();
    return this.#findings.slice(0, 20);
  }

  #report(text: string, op?: Operation): void {
    const at = op === undefined ? '' : ` (operation ${op.id} of ${op.client})`;
    this.#findings.push({ rule: 'C6', text: text + at });
  }

  /** Finds the longest list of each key and checks that all other lists are prefixes of it. */
  #order(): void {
    for (const { op, accesses, isDone } of this.#nodes) {
      if (!isDone) continue;
      for (const { key, seen, appended } of accesses) {
        const list = appended === null ? seen : [...seen, appended];
        if (new Set(list).size !== list.length) {
          this.#report(`${key} has a duplicate element: ${list.join(' ')}`, op);
          continue;
        }
        const longest = this.#longest.get(key) ?? [];
        const [short, long] = list.length < longest.length ? [list, longest] : [longest, list];
        if (!short.every((element, i) => element === long[i])) {
          this.#report(`${key} was seen as ${list.join(' ')} and as ${longest.join(' ')}`, op);
        } else this.#longest.set(key, long);
      }
    }
  }

  #cycle(): void {
    this.#link();
    const waits = new Array<number>(this.#after.length).fill(0);
    for (const next of this.#after) for (const to of next) waits[to] = (waits[to] as number) + 1;
    const ready: number[] = [];
    waits.forEach((n, at) => n === 0 && ready.push(at));
    let left = waits.length;
    for (let at = ready.pop(); at !== undefined; at = ready.pop()) {
      left--;
      for (const to of this.#after[at] as number[]) {
        waits[to] = (waits[to] as number) - 1;
        if (waits[to] === 0) ready.push(to);
      }
    }
    if (left === 0) return;
    // The remaining nodes are on a cycle or after one. Walk back through them to find it.
    const names = this.#walk((at) => (waits[at] as number) > 0);
    this.#report(`dependency cycle between operations ${names.join(' before ')}`);
  }

  #link(): void {
    for (let i = 0; i < this.#nodes.length; i++) this.#after.push([]);
    for (const [key, list] of this.#longest) this.#linkList(key, list);
    this.#linkTime();
  }

  #edge(from: number | undefined, to: number | undefined): void {
    if (from !== undefined && to !== undefined && from !== to) this.#after[from]?.push(to);
  }

  #linkList(key: string, list: readonly string[]): void {
    const appenders = list.map((element) => this.#appender.get(element));
    appenders.forEach((at, i) => i > 0 && this.#edge(appenders[i - 1], at));
    this.#nodes.forEach(({ accesses, isDone }, at) => {
      if (!isDone) return;
      for (const access of accesses) {
        if (access.key !== key) continue;
        const n = access.seen.length;
        if (n > 0) this.#edge(appenders[n - 1], at);
        this.#edge(at, appenders[n]);
      }
    });
  }

  /** Adds real-time edges through a chain of marker nodes, one after each response. */
  #linkTime(): void {
    const returned: number[] = [];
    this.#nodes.forEach(({ isDone }, at) => isDone && returned.push(at));
    returned.sort((a, b) => this.#op(a).ret - this.#op(b).ret);
    const marks = returned.map((at, i) => {
      const mark = this.#after.length;
      this.#after.push([]);
      this.#after[at]?.push(mark);
      if (i > 0) this.#after[mark - 1]?.push(mark);
      return mark;
    });
    this.#nodes.forEach(({ op }, at) => {
      let lo = 0;
      let hi = returned.length;
      while (lo < hi) {
        const mid = (lo + hi) >> 1;
        if (this.#op(returned[mid] as number).ret < op.call) lo = mid + 1;
        else hi = mid;
      }
      if (lo > 0) this.#after[marks[lo - 1] as number]?.push(at);
    });
  }

  #op(at: number): Operation {
    return (this.#nodes[at] as Node).op;
  }

  /** Returns the IDs of the operations on one cycle. */
  #walk(isLeft: (at: number) => boolean): string[] {
    const before = new Map<number, number>();
    this.#after.forEach((next, from) => {
      if (isLeft(from)) for (const to of next) if (isLeft(to)) before.set(to, from);
    });
    let at = [...before.keys()][0] as number;
    const path: number[] = [];
    while (!path.includes(at)) {
      path.push(at);
      at = before.get(at) as number;
    }
    const cycle = path.slice(path.indexOf(at)).reverse();
    return cycle.filter((one) => one < this.#nodes.length).map((one) => String(this.#op(one).id));
  }
}

/**
 * Returns an operation's list accesses. An append with an unknown outcome yields its intended
 * write.
 */
function accessesOf(op: Operation): Access[] {
  if (op.method === '/etcdserverpb.KV/Range') {
    if (op.outcome.type !== 'ok') return [];
    const { key, rangeEnd, revision, serializable } = RangeRequest.decode(op.request);
    const name = toByteString(key);
    if (!isList(name) || rangeEnd.length > 0 || revision > 0 || serializable) return [];
    return [seen(name, RangeResponse.decode(op.outcome.response).kvs)];
  }
  if (op.method !== '/etcdserverpb.KV/Txn' || op.outcome.type === 'refused') return [];
  const { success, failure } = TxnRequest.decode(op.request);
  if (op.outcome.type === 'unknown') return appends(success);
  const { succeeded, responses } = TxnResponse.decode(op.outcome.response);
  const accesses = succeeded ? appends(success) : [];
  (succeeded ? success : failure).forEach(({ request }, i) => {
    const response = responses[i]?.response;
    if (request?.$case !== 'requestRange' || response?.$case !== 'responseRange') return;
    const name = toByteString(request.requestRange.key);
    if (isList(name)) accesses.push(seen(name, response.responseRange.kvs));
  });
  return accesses;
}

function appends(ops: readonly RequestOp[]): Access[] {
  const accesses: Access[] = [];
  for (const { request } of ops) {
    if (request?.$case !== 'requestPut') continue;
    const key = toByteString(request.requestPut.key);
    if (!isList(key)) continue;
    const list = elementsOf(decodeUtf8(request.requestPut.value));
    accesses.push({ key, seen: list.slice(0, -1), appended: list.at(-1) ?? null });
  }
  return accesses;
}

function seen(key: string, kvs: readonly KeyValue[]): Access {
  const [kv] = kvs;
  return { key, seen: kv === undefined ? [] : elementsOf(decodeUtf8(kv.value)), appended: null };
}
