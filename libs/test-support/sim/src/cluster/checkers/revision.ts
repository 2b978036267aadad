/**
 * Checks strict serializability (C6) from the revisions in responses, for histories of any length.
 *
 * The committed revisions are replayed in a model. Every response must match the model at its
 * revision, and every commit must be the effect of exactly one operation (I24, I12). Revisions must
 * also respect real time. If M is the highest revision returned before a call, a linearizable read
 * is at M or later, and a write is after M. No response may reflect an operation that has not been
 * called yet. Serializable reads may be stale.
 */
import { equalBytes, toByteString } from '@conclave/base';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  type KeyValue,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  type ResponseOp,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { Commit, CommittedEvent, Finding, History, Operation } from './history.js';
import { type Effect, type ModelResult, ModelStore } from './model-store.js';

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const DELETE = '/etcdserverpb.KV/DeleteRange';
const TXN = '/etcdserverpb.KV/Txn';

/** An operation's position in the revision order. */
interface OrderedOperation {
  readonly op: Operation;
  readonly revision: number;
  readonly kind: 'write' | 'read' | 'stale';
}

export function checkRevisions(history: History): Finding[] {
  return new RevisionChecker(history).run();
}

class RevisionChecker {
  readonly #history: History;
  readonly #store: ModelStore;
  readonly #findings: Finding[] = [];
  readonly #ordered: OrderedOperation[] = [];
  /** By revision, the operation that created it. */
  readonly #cause = new Map<number, Operation>();

  constructor(history: History) {
    this.#history = history;
    this.#store = new ModelStore(history.commits);
  }

  run(): Finding[] {
    this.#history.commits.forEach((commit, i) => {
      if (commit.revision !== i + 2) this.#report('I15', `revision ${i + 2} is missing`);
    });
    for (const op of this.#history.operations) {
      if (op.outcome.type === 'ok') this.#checkResponse(op, op.outcome.response);
      else if (op.outcome.type === 'refused') this.#refused(op, op.outcome.message);
    }
    this.#attributeCommits();
    this.#checkRealTime();
    return this.#findings;
  }

  #report(rule: string, text: string, op?: Operation): void {
    const at = op === undefined ? '' : ` (operation ${op.id} of ${op.client}, ${op.method})`;
    if (this.#findings.length < 20) this.#findings.push({ rule, text: text + at });
  }

  #checkResponse(op: Operation, response: Uint8Array): void {
    switch (op.method) {
      case RANGE:
        return this.#range(op, RangeRequest.decode(op.request), RangeResponse.decode(response));
      case PUT: {
        const actual = PutResponse.decode(response);
        const request = PutRequest.decode(op.request);
        const model: Matcher = (effect) =>
          effect.result.type === 'put' &&
          sameKv(actual.prevKv, request.prevKv ? effect.result.prevKv : null);
        const effect = (base: number): Effect => this.#store.put(request, base);
        return this.#write(op, actual.header?.revision ?? 0, effect, model);
      }
      case DELETE: {
        const actual = DeleteRangeResponse.decode(response);
        const request = DeleteRangeRequest.decode(op.request);
        const model: Matcher = (effect) =>
          effect.result.type === 'delete' &&
          effect.result.deleted === actual.deleted &&
          sameKvs(actual.prevKvs, request.prevKv ? effect.result.prevKvs : []);
        const effect = (base: number): Effect => this.#store.deleteRange(request, base);
        return this.#write(op, actual.header?.revision ?? 0, effect, model);
      }
      case TXN: {
        const actual = TxnResponse.decode(response);
        const request = TxnRequest.decode(op.request);
        const effect = (base: number): Effect => this.#store.txn(request, base);
        const model: Matcher = ({ result: expected }) =>
          expected.type === 'txn' && sameTxn(actual, expected);
        const isReadOnly = [...request.success, ...request.failure].every(
          (one) => one.request?.$case === 'requestRange',
        );
        return this.#write(op, actual.header?.revision ?? 0, effect, model, isReadOnly);
      }
      default:
    }
  }

  #range(op: Operation, request: RangeRequest, actual: RangeResponse): void {
    const revision = actual.header?.revision ?? 0;
    if (revision < 1 || revision > this.#store.revision) {
      return this.#report('C6', `response at nonexistent revision ${revision}`, op);
    }
    const at = request.revision > 0 ? request.revision : revision;
    if (at > revision) this.#report('C6', `read at ${at} when the store was at ${revision}`, op);
    const model = this.#store.range(request, at);
    if (!sameRange(actual, model)) {
      const seen = actual.kvs.map(describe).join(' ');
      const expected = model.type === 'range' ? model.kvs.map(describe).join(' ') : '';
      this.#report('C6', `read at revision ${at} [${seen}] should be [${expected}]`, op);
    }
    this.#ordered.push({ op, revision, kind: request.serializable ? 'stale' : 'read' });
  }

  /** A write that had no effect counts as a read at its revision. */
  #write(
    op: Operation,
    revision: number,
    effectAt: (base: number) => Effect,
    matchesResponse: Matcher,
    isReadOnly = false,
  ): void {
    if (revision < 1 || revision > this.#store.revision) {
      return this.#report('I12', `acknowledged at revision ${revision}, which was lost`, op);
    }
    const written = effectAt(revision - 1);
    const commit = this.#store.commit(revision);
    if (!isReadOnly && written.events.length > 0 && commit !== undefined) {
      if (sameEvents(written.events, commit.events) && matchesResponse(written)) {
        return this.#caused(op, revision);
      }
    }
    const read = effectAt(revision);
    if (read.events.length > 0 || !matchesResponse(read)) {
      const seen = commit === undefined ? 'nothing' : describeEvents(commit.events);
      const expected = describeEvents(written.events);
      const text = `response at revision ${revision} differs from the model: ${seen} was committed, ${expected} expected`;
      return this.#report('C6', text, op);
    }
    this.#ordered.push({ op, revision, kind: 'read' });
  }

  #caused(op: Operation, revision: number): void {
    const other = this.#cause.get(revision);
    if (other !== undefined) {
      return this.#report(
        'I24',
        `revision ${revision} was also returned for operation ${other.id}`,
        op,
      );
    }
    this.#cause.set(revision, op);
    this.#ordered.push({ op, revision, kind: 'write' });
  }

  #refused(op: Operation, message: string): void {
    const isCompacted = message.includes('required revision has been compacted');
    if (op.method !== RANGE || !isCompacted) return;
    const { revision } = RangeRequest.decode(op.request);
    const { compactions } = this.#history;
    if (compactions.some((c) => c.revision > revision && c.at < op.ret)) return;
    this.#report('C6', `rejected as compacted, but revision ${revision} was not compacted`, op);
  }

  /**
   * Checks that each revision without an acknowledged operation comes from one with an unknown
   * outcome.
   */
  #attributeCommits(): void {
    const unknown = new Map<string, Operation[]>();
    for (const op of this.#history.operations) {
      if (op.outcome.type === 'ok') continue;
      for (const name of touched(op)) {
        const list = unknown.get(name);
        if (list === undefined) unknown.set(name, [op]);
        else list.push(op);
      }
    }
    const used = new Set<Operation>();
    for (const commit of this.#history.commits) {
      if (commit.isInternal || this.#cause.has(commit.revision)) continue;
      const op = this.#unknownCause(commit, unknown, used);
      if (op === null) {
        const twice = this.#valueTwice(commit);
        const text = `revision ${commit.revision}: ${describeEvents(commit.events)}`;
        this.#report('I24', `${text} is nobody's operation${twice}`);
        continue;
      }
      used.add(op);
      if (op.outcome.type === 'refused') {
        this.#report('I24', `was rejected but applied at revision ${commit.revision}`, op);
      }
      this.#cause.set(commit.revision, op);
    }
  }

  #unknownCause(
    commit: Commit,
    unknown: ReadonlyMap<string, readonly Operation[]>,
    used: ReadonlySet<Operation>,
  ): Operation | null {
    const first = commit.events[0];
    if (first === undefined) return null;
    const candidates = [...(unknown.get(first.key) ?? []), ...(unknown.get('') ?? [])];
    // Prefer unknown outcomes to refusals. Among equivalent operations, such as deletions of one
    // key, assign the earlier revision to the earlier call; the later call may be too late for it.
    candidates.sort((a, b) => rank(a) - rank(b) || a.call - b.call);
    for (const op of candidates) {
      if (used.has(op)) continue;
      const effect = this.#effectOf(op, commit.revision - 1);
      if (effect !== null && sameEvents(effect.events, commit.events)) return op;
    }
    return null;
  }

  #effectOf(op: Operation, base: number): Effect | null {
    switch (op.method) {
      case PUT:
        return this.#store.put(PutRequest.decode(op.request), base);
      case DELETE:
        return this.#store.deleteRange(DeleteRangeRequest.decode(op.request), base);
      case TXN:
        return this.#store.txn(TxnRequest.decode(op.request), base);
      default:
        return null;
    }
  }

  /** Returns a note if another revision wrote the same value, which indicates a duplicate apply. */
  #valueTwice(commit: Commit): string {
    for (const { type, kv } of commit.events) {
      if (type !== 'put' || kv.value.length === 0) continue;
      for (const other of this.#history.commits) {
        if (other.revision === commit.revision) continue;
        const again = other.events.some(
          (e) => e.type === 'put' && equalBytes(e.kv.value, kv.value),
        );
        if (again) return `; the same as revision ${other.revision}`;
      }
    }
    return '';
  }

  #checkRealTime(): void {
    const byReturn = this.#ordered
      .filter((p) => p.kind !== 'stale' && p.op.ret !== Number.POSITIVE_INFINITY)
      .sort((a, b) => a.op.ret - b.op.ret);
    const byCall = [...this.#ordered].sort((a, b) => a.op.call - b.op.call);
    let completed = 0;
    let by: Operation | null = null;
    let next = 0;
    for (const { op, revision, kind } of byCall) {
      for (; next < byReturn.length; next++) {
        const done = byReturn[next] as OrderedOperation;
        if (done.op.ret >= op.call) break;
        if (done.revision > completed) {
          completed = done.revision;
          by = done.op;
        }
      }
      if (kind === 'stale') continue;
      const isLate = kind === 'read' ? revision < completed : revision <= completed;
      if (isLate) {
        const rule = kind === 'read' ? 'I13' : 'C6';
        const text = `${kind} at revision ${revision} after operation ${by?.id} returned ${completed}`;
        this.#report(rule, text, op);
      }
    }
    this.#checkNoFutureReads();
  }

  /** Checks that no response reflects an operation that had not been called yet. */
  #checkNoFutureReads(): void {
    const calledBy: number[] = [0, 0];
    for (const { revision } of this.#history.commits) {
      const call = this.#cause.get(revision)?.call ?? 0;
      calledBy[revision] = Math.max(calledBy[revision - 1] ?? 0, call);
    }
    for (const { op, revision } of this.#ordered) {
      if ((calledBy[revision] ?? 0) > op.ret) {
        this.#report('C6', `returned revision ${revision} before its operation was invoked`, op);
      }
    }
  }
}

type Matcher = (effect: Effect) => boolean;

function rank(op: Operation): number {
  return op.outcome.type === 'refused' ? 1 : 0;
}

/** Returns the keys that the operation may change; '' stands for any key. */
function touched(op: Operation): string[] {
  switch (op.method) {
    case PUT:
      return [toByteString(PutRequest.decode(op.request).key)];
    case DELETE: {
      const { key, rangeEnd } = DeleteRangeRequest.decode(op.request);
      return [rangeEnd.length === 0 ? toByteString(key) : ''];
    }
    case TXN:
      return [''];
    default:
      return [];
  }
}

export function sameKv(a: KeyValue | null, b: KeyValue | null): boolean {
  if (a === null || b === null) return a === b;
  return (
    equalBytes(a.key, b.key) &&
    equalBytes(a.value, b.value) &&
    a.createRevision === b.createRevision &&
    a.modRevision === b.modRevision &&
    a.version === b.version &&
    a.lease === b.lease
  );
}

function sameKvs(a: readonly KeyValue[], b: readonly KeyValue[]): boolean {
  return a.length === b.length && a.every((kv, i) => sameKv(kv, b[i] as KeyValue));
}

function sameEvents(a: readonly CommittedEvent[], b: readonly CommittedEvent[]): boolean {
  return (
    a.length === b.length &&
    a.every((event, i) => {
      const other = b[i] as CommittedEvent;
      return event.type === other.type && sameKv(event.kv, other.kv);
    })
  );
}

function sameRange(actual: RangeResponse, model: ModelResult): boolean {
  return (
    model.type === 'range' &&
    actual.count === model.count &&
    actual.more === model.more &&
    sameKvs(actual.kvs, model.kvs)
  );
}

function sameTxn(actual: TxnResponse, model: Extract<ModelResult, { type: 'txn' }>): boolean {
  return (
    actual.succeeded === model.succeeded &&
    actual.responses.length === model.results.length &&
    actual.responses.every((one, i) => sameOp(one, model.results[i] as ModelResult))
  );
}

function sameOp({ response }: ResponseOp, model: ModelResult): boolean {
  switch (response?.$case) {
    case 'responseRange':
      return sameRange(response.responseRange, model);
    case 'responsePut':
      return model.type === 'put';
    case 'responseDeleteRange':
      return model.type === 'delete' && model.deleted === response.responseDeleteRange.deleted;
    case 'responseTxn':
      return model.type === 'txn' && sameTxn(response.responseTxn, model);
    default:
      return false;
  }
}

function describe(kv: KeyValue): string {
  return `${toByteString(kv.key)}=${toByteString(kv.value)}@${kv.modRevision}`;
}

export function describeEvents(events: readonly CommittedEvent[]): string {
  const texts = events.map(({ type, kv, key }) => (type === 'put' ? describe(kv) : `-${key}`));
  return texts.length === 0 ? 'nothing' : texts.join(' ');
}
