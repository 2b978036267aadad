/**
 * Exposes the registry as v2 keys under `/_etcd/registry`, for etcd's discovery client. It
 * implements `conclave.V2`, so parsing, errors and waits behave as in a member's v2 API.
 *
 * It differs from a general v2 store in ways that protect a bootstrap:
 * - Waits are served from the current registrations instead of an event history, so restarting the
 *   service loses no events.
 * - Removing a member produces no event on the token, because etcd would count it as another
 *   member. A waiting client gets 503 instead, which makes it list the members again.
 * - The size of a token cannot be changed.
 * - `_config/fixed` is always `true`, because members of release 0.7.0 otherwise ignore that size.
 * - `_config/cluster`, the published membership, accepts only conditional writes.
 */
import {
  type CallHandler,
  EMPTY_BYTES,
  type ServerCall,
  type ServerCallEvents,
  Status,
  encodeUtf8,
} from '@conclave/base';
import { KeyErrorCode } from '@conclave/v2-http';
import { V2Request, V2Response, V2Service } from '@conclave/wire';
import { isMemberId, isToken } from '../names.js';
import {
  type PutMode,
  type RegistryStore,
  StoreError,
  type TokenView,
} from '../registry/registry-store.js';
import type { PendingWaits } from './pending-waits.js';
import {
  type V2Event,
  earliest,
  fixedNode,
  memberNode,
  memberPath,
  publicationNode,
  publicationPath,
  sizeNode,
  sizePath,
  tokenNode,
  tokenPath,
} from './registry-nodes.js';

/** The resource that a registry path refers to. */
export type V2Target =
  | { readonly type: 'token' | 'config' | 'size' | 'fixed' | 'publication'; readonly token: string }
  | { readonly type: 'member'; readonly token: string; readonly id: string };

export interface RegistryKeysLimits {
  readonly clusterSizeMax: number;
  readonly valueBytesMax: number;
  readonly waitMs: number;
}

export interface RegistryKeysPorts {
  readonly store: RegistryStore;
  readonly waiting: PendingWaits;
  /** Called when the store fails. The client also receives an error. */
  readonly failed: (error: StoreError) => void;
}

const {
  COMPARE_FAILED,
  INVALID_FIELD,
  KEY_EXISTS,
  KEY_NOT_FOUND,
  NOT_A_FILE,
  RAFT_INTERNAL,
  ROOT_IS_READ_ONLY,
  TOO_MANY_PEERS,
} = KeyErrorCode;

/**
 * Returns null if the decoded `path` is not a registry path. `/TOKEN` is short for
 * `/_etcd/registry/TOKEN`.
 */
export function v2Target(path: string): V2Target | null {
  const below = path.replace(/^(\/v2\/keys)?\/_etcd\/registry(?=\/)/, '');
  const [token, first, second, ...rest] = below.replace(/\/+$/, '').slice(1).split('/');
  if (token === undefined || !isToken(token) || rest.length > 0) return null;
  if (first === undefined) return { type: 'token', token };
  if (first === '_config') {
    if (second === undefined) return { type: 'config', token };
    if (second === 'cluster') return { type: 'publication', token };
    return second === 'size' || second === 'fixed' ? { type: second, token } : null;
  }
  return second === undefined && isMemberId(first) ? { type: 'member', token, id: first } : null;
}

const PATHS = {
  token: '',
  config: '/_config',
  size: '/_config/size',
  fixed: '/_config/fixed',
  publication: '/_config/cluster',
};

/** Returns the path of `target` below its token. */
export function pathInToken(target: V2Target): string {
  return target.type === 'member' ? `/${target.id}` : PATHS[target.type];
}

export function pathOf(target: V2Target): string {
  return tokenPath(target.token) + pathInToken(target);
}

interface KeyResult {
  readonly index: number;
  readonly event?: V2Event;
  readonly created?: boolean;
  readonly error?: { readonly code: number; readonly cause: string };
}

/** Sends the responses of one call, and ignores any after the call has ended. */
class KeyCall {
  readonly #call: ServerCall;
  isClosed = false;

  constructor(call: ServerCall) {
    this.#call = call;
  }

  send({ index, event, created = false, error }: KeyResult): void {
    if (this.isClosed) return;
    const response = V2Response.create({
      etcdIndex: index,
      event: event === undefined ? EMPTY_BYTES : encodeUtf8(JSON.stringify(event)),
      created,
      error: error === undefined ? null : { ...error, index },
    });
    this.#call.send(V2Response.encode(response));
  }

  end(result: KeyResult | null = null): void {
    if (result !== null) this.send(result);
    if (!this.isClosed) this.#call.end(Status.OK, '');
    this.isClosed = true;
  }

  fail(code: number, cause: string, index: number): void {
    this.end({ index, error: { code, cause } });
  }
}

export class RegistryKeys implements CallHandler {
  readonly #store: RegistryStore;
  readonly #waiting: PendingWaits;
  readonly #failed: (error: StoreError) => void;
  readonly #limits: RegistryKeysLimits;

  constructor(limits: RegistryKeysLimits, { store, waiting, failed }: RegistryKeysPorts) {
    this.#store = store;
    this.#waiting = waiting;
    this.#failed = failed;
    this.#limits = limits;
  }

  open(call: ServerCall): ServerCallEvents {
    const reply = new KeyCall(call);
    let stop = (): void => undefined;
    return {
      message: (bytes) => {
        const request = V2Request.decode(bytes);
        const target = v2Target(request.path);
        if (target === null) {
          reply.fail(KEY_NOT_FOUND, request.path, 0);
          return;
        }
        const isWait = call.headers.method === V2Service.wait.path;
        const done = isWait
          ? this.#wait(target, request, reply).then((cancel) => (stop = cancel))
          : this.#execute(target, request, reply);
        done.catch((error: unknown) => {
          if (!(error instanceof StoreError)) throw error;
          this.#failed(error);
          reply.fail(RAFT_INTERNAL, error.message, 0);
        });
      },
      halfClosed() {},
      cancelled: () => {
        reply.isClosed = true;
        stop();
      },
      drained() {},
    };
  }

  async #execute(target: V2Target, request: V2Request, reply: KeyCall): Promise<void> {
    const { method } = request;
    if (method === 'GET' || method === 'HEAD') {
      const view = await this.#store.read(target.token);
      const node = nodeOf(target, view);
      if (node === null) reply.fail(KEY_NOT_FOUND, missing(target, view), view.index);
      else reply.end({ index: view.index, event: { action: 'get', node } });
      return;
    }
    const unsupported = unsupportedField(target, request);
    if (unsupported !== null) {
      reply.fail(INVALID_FIELD, `"${unsupported}" is not part of the discovery protocol`, 0);
    } else if (method === 'DELETE') await this.#delete(target, request, reply);
    else await this.#put(target, request, reply);
  }

  /** Returns a function that cancels the wait. */
  async #wait(target: V2Target, request: V2Request, reply: KeyCall): Promise<() => void> {
    const nothing = (): void => undefined;
    const { index, record } = await this.#store.read(target.token);
    if (record === null) {
      reply.fail(KEY_NOT_FOUND, tokenPath(target.token), index);
      return nothing;
    }
    if (this.#waiting.isFull) {
      reply.fail(RAFT_INTERNAL, 'too many pending requests', index);
      return nothing;
    }
    if (reply.isClosed) return nothing;
    const from = request.since === 0 ? index + 1 : request.since;
    let isBegun = false;
    const begin = (at: number): void => {
      if (!isBegun) reply.send({ index: at });
      isBegun = true;
    };
    return this.#waiting.begin({
      token: target.token,
      timeoutMs: this.#limits.waitMs,
      check: async () => {
        const view = await this.#store.read(target.token);
        if (reply.isClosed) return true;
        const found = eventFrom(target, view, from, request.recursive);
        if (found === 'again' || found === 'gone') {
          // After the headers are sent, an empty body makes the client retry and receive the error.
          if (isBegun) reply.end();
          else if (found === 'gone') reply.fail(KEY_NOT_FOUND, missing(target, view), view.index);
          else reply.fail(RAFT_INTERNAL, 'the members have changed; list them again', view.index);
          return true;
        }
        begin(view.index);
        if (found === null) return false;
        reply.end({ index: view.index, event: found });
        return true;
      },
      abort: () => {
        begin(index);
        reply.end();
      },
    });
  }

  async #put(target: V2Target, request: V2Request, reply: KeyCall): Promise<void> {
    const { val: value, prevExist } = request;
    const mode: PutMode = prevExist === null ? 'set' : prevExist ? 'update' : 'create';
    if (target.type === 'size') {
      await this.#putSize(target.token, value, mode, reply);
      return;
    }
    if (target.type === 'publication') {
      await this.#publish(target.token, request, reply);
      return;
    }
    if (target.type !== 'member') {
      const { index } = await this.#store.read(target.token);
      reply.fail(target.type === 'fixed' ? ROOT_IS_READ_ONLY : NOT_A_FILE, pathOf(target), index);
      return;
    }
    const { valueBytesMax } = this.#limits;
    if (Buffer.byteLength(value) > valueBytesMax) {
      reply.fail(INVALID_FIELD, `value exceeds ${valueBytesMax} bytes`, 0);
      return;
    }
    const { token, id } = target;
    const changed = await this.#store.putMember(token, id, value, mode);
    if (changed.ok) {
      const { member, before, index } = changed;
      if (member === null) throw new Error('a successful registration must return the member');
      const prevNode = before === null ? {} : { prevNode: memberNode(token, before) };
      const event: V2Event = { action: mode, node: memberNode(token, member), ...prevNode };
      reply.end({ index, event, created: before === null });
      return;
    }
    const { code, index } = changed;
    if (code === 'no-token') reply.fail(KEY_NOT_FOUND, tokenPath(token), index);
    else if (code === 'no-member') reply.fail(KEY_NOT_FOUND, pathOf(target), index);
    else if (code === 'member-exists') reply.fail(KEY_EXISTS, pathOf(target), index);
    else reply.fail(TOO_MANY_PEERS, `${tokenPath(token)}: ${code}`, index);
  }

  /** The limit on the request body bounds the value. */
  async #publish(token: string, request: V2Request, reply: KeyCall): Promise<void> {
    const { val: value, prevIndex, prevExist } = request;
    const isNew = prevIndex === 0;
    if (isNew !== (prevExist === false)) {
      reply.fail(INVALID_FIELD, 'either "prevIndex" or "prevExist=false" is required', 0);
      return;
    }
    const key = publicationPath(token);
    const changed = await this.#store.publish(token, value, prevIndex);
    const { index } = changed;
    if (changed.ok) {
      const node = { key, value, modifiedIndex: index, createdIndex: index };
      const action = isNew ? 'create' : 'compareAndSwap';
      reply.end({ index, event: { action, node }, created: isNew });
    } else if (changed.code === 'no-token') reply.fail(KEY_NOT_FOUND, tokenPath(token), index);
    else if (changed.code === 'publication-changed') {
      reply.fail(isNew ? KEY_EXISTS : COMPARE_FAILED, key, index);
    } else reply.fail(RAFT_INTERNAL, `registry limit reached: ${changed.code}`, index);
  }

  /** Creates an operator-chosen token: `PUT …/TOKEN/_config/size value=3`. */
  async #putSize(token: string, value: string, mode: PutMode, reply: KeyCall): Promise<void> {
    const size = /^\d{1,4}$/.test(value) ? Number(value) : 0;
    if (size < 1 || size > this.#limits.clusterSizeMax) {
      const cause = `size must be an integer between 1 and ${this.#limits.clusterSizeMax}`;
      reply.fail(INVALID_FIELD, cause, 0);
      return;
    }
    if (mode === 'update') {
      reply.fail(INVALID_FIELD, 'the size of a token cannot be changed', 0);
      return;
    }
    const changed = await this.#store.createToken(token, size);
    const { index } = changed;
    if (changed.ok) {
      const node = { key: sizePath(token), value, modifiedIndex: index, createdIndex: index };
      reply.end({ index, event: { action: mode, node }, created: true });
    } else if (changed.code === 'token-exists') reply.fail(KEY_EXISTS, sizePath(token), index);
    else reply.fail(RAFT_INTERNAL, `registry limit reached: ${changed.code}`, index);
  }

  async #delete(target: V2Target, request: V2Request, reply: KeyCall): Promise<void> {
    const { token } = target;
    const isOurs = target.type === 'size' || target.type === 'fixed' || target.type === 'config';
    if (isOurs || (target.type === 'token' && !request.recursive)) {
      const { index } = await this.#store.read(token);
      reply.fail(isOurs ? ROOT_IS_READ_ONLY : NOT_A_FILE, pathOf(target), index);
      return;
    }
    const changed =
      target.type === 'member'
        ? await this.#store.removeMember(token, target.id)
        : target.type === 'token'
          ? await this.#store.removeToken(token)
          : await this.#store.removePublication(token);
    if (!changed.ok) {
      const cause = changed.code === 'no-token' ? tokenPath(token) : pathOf(target);
      reply.fail(KEY_NOT_FOUND, cause, changed.index);
      return;
    }
    const { index, before } = changed;
    const node = {
      key: pathOf(target),
      ...(target.type === 'token' ? { dir: true as const } : {}),
      modifiedIndex: index,
      createdIndex: before?.createdIndex ?? index,
    };
    const prevNode = before === null ? {} : { prevNode: memberNode(token, before) };
    reply.end({ index, event: { action: 'delete', node, ...prevNode } });
  }
}

/** Returns the first field of a write that the registry does not support, or null. */
function unsupportedField(target: V2Target, request: V2Request): string | null {
  const isPublishing = target.type === 'publication' && request.method === 'PUT';
  if (request.prevValue !== '') return 'prevValue';
  if (request.prevIndex !== 0 && !isPublishing) return 'prevIndex';
  if (request.expiration !== 0n) return 'ttl';
  if (request.refresh === true) return 'refresh';
  return request.dir && request.method === 'PUT' ? 'dir' : null;
}

/** Like etcd, reports the first path component that does not exist. */
function missing(target: V2Target, { record }: TokenView): string {
  return record === null ? tokenPath(target.token) : pathOf(target);
}

function nodeOf(target: V2Target, { record }: TokenView): V2Event['node'] | null {
  if (record === null) return null;
  switch (target.type) {
    case 'token':
      return tokenNode(record);
    case 'size':
      return sizeNode(record);
    case 'fixed':
      return fixedNode(record);
    case 'publication':
      return publicationNode(record);
    case 'config': {
      const index = record.sizeIndex;
      const key = pathOf(target);
      const nodes = [sizeNode(record), publicationNode(record)].filter((node) => node !== null);
      return { key, dir: true, nodes, modifiedIndex: index, createdIndex: index };
    }
    case 'member': {
      const member = record.members.find((m) => m.id === target.id);
      return member === undefined ? null : memberNode(record.token, member);
    }
  }
}

/** Returns the result of a wait that starts at index `from`, or null if there is none yet. */
function eventFrom(
  target: V2Target,
  { record }: TokenView,
  from: number,
  isRecursive: boolean,
): V2Event | 'again' | 'gone' | null {
  if (record === null) return 'gone';
  const { token, members, sizeIndex, removedIndex } = record;
  switch (target.type) {
    case 'token': {
      // A non-recursive wait covers only the directory itself, which never changes.
      if (!isRecursive) return null;
      if (removedIndex >= from) return 'again';
      // A cluster has published to a recreated token, so the registrations will never complete.
      const publishedIndex = record.publication?.createdIndex ?? 0;
      if (members.length < record.size && publishedIndex >= from) return 'again';
      return earliest(token, members, from);
    }
    case 'member': {
      const own = members.filter((m) => m.id === target.id);
      if (own.length > 0) return earliest(token, own, from);
      if (removedIndex < from) return null;
      const key = memberPath(token, target.id);
      const node = { key, modifiedIndex: removedIndex, createdIndex: removedIndex };
      return { action: 'delete', node };
    }
    case 'publication': {
      const node = publicationNode(record);
      return node !== null && node.modifiedIndex >= from ? { action: 'set', node } : null;
    }
    case 'fixed':
      return sizeIndex >= from ? { action: 'create', node: fixedNode(record) } : null;
    case 'config':
    case 'size':
      return sizeIndex >= from ? { action: 'create', node: sizeNode(record) } : null;
  }
}
