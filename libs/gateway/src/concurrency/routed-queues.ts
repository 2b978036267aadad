/**
 * The queues of the locks and elections for which a gateway's clients are waiting. Waiters with the same
 * credentials share a read and a watch, which both survive the loss of a member.
 */
import {
  CLIENT_MEMORY_FULL,
  type ByteString,
  type ServerCall,
  Status,
  peerAt,
} from '@conclave/base';
import {
  KvService,
  type LockQueueSource,
  LockQueues,
  QueueKeys,
  type RangeRequest,
  type RangeResponse,
  WatchCreateRequest,
  WatchResponse,
  WatchService,
} from '@conclave/wire';
import { CREDENTIAL_NAMES, selectMetadata } from '../calls/metadata.js';
import type { CallRejection, RouterContext } from '../context.js';
import { WatchCall } from '../watch/watch-call.js';
import { createRequest } from '../watch/watch-messages.js';
import { type CallOrigin, callInternally } from './internal-call.js';

/** The prefix of etcd's `cancel_reason`. */
const REASON_PREFIX = /^rpc error: code = \w+ desc = /;

export class RoutedQueues {
  readonly keys = new QueueKeys();
  readonly #context: RouterContext;
  /** An entry exists while it has waiters. */
  readonly #byCredentials = new Map<
    string,
    { readonly queues: LockQueues<CallRejection>; waiters: number }
  >();

  constructor(context: RouterContext) {
    this.#context = context;
  }

  /** See `LockQueues.wait`. The caller must call the result once, even after `done`. */
  wait(
    { metadata: all, requiresLeader = false }: CallOrigin,
    prefix: ByteString,
    own: number,
    done: (failure: CallRejection | null) => void,
  ): () => void {
    const metadata = selectMetadata(all, CREDENTIAL_NAMES);
    const name = JSON.stringify([requiresLeader, ...metadata]);
    const origin = { metadata, requiresLeader, address: '', trace: undefined };
    const entry = this.#byCredentials.get(name) ?? {
      queues: new LockQueues(new RoutedQueueSource(this.#context, origin)),
      waiters: 0,
    };
    this.#byCredentials.set(name, entry);
    entry.waiters++;
    const cancel = entry.queues.wait(prefix, own, done);
    return () => {
      cancel();
      if (--entry.waiters === 0) this.#byCredentials.delete(name);
    };
  }
}

class RoutedQueueSource implements LockQueueSource<CallRejection> {
  readonly #context: RouterContext;
  readonly #origin: CallOrigin;

  constructor(context: RouterContext, origin: CallOrigin) {
    this.#context = context;
    this.#origin = origin;
  }

  read(
    request: RangeRequest,
    done: (response: RangeResponse, revision: number) => void,
    failed: (failure: CallRejection) => void,
  ): void {
    const next = (response: RangeResponse): void => done(response, response.header?.revision ?? 0);
    callInternally(this.#context, this.#origin, KvService.range, request, next, failed);
  }

  watch(
    range: Pick<RangeRequest, 'key' | 'rangeEnd'>,
    startRevision: number,
    visit: (response: WatchResponse) => boolean,
    failed: (failure: CallRejection) => void,
  ): () => void {
    const { metadata, requiresLeader = false } = this.#origin;
    const rejection = this.#context.admit(false);
    if (rejection !== null) {
      failed(rejection);
      return () => {};
    }
    const client: ServerCall = {
      headers: { method: WatchService.watch.path, metadata, timeoutMs: null, peer: peerAt('') },
      send: (bytes) => {
        const response = WatchResponse.decode(bytes);
        if (response.canceled) watch.cancelled();
        if (response.canceled && response.compactRevision === 0) {
          const text = response.cancelReason.replace(REASON_PREFIX, '');
          failed({
            code: text === CLIENT_MEMORY_FULL ? Status.RESOURCE_EXHAUSTED : Status.UNKNOWN,
            text,
          });
        } else if (!visit(response)) watch.cancelled();
        return true;
      },
      end: (code, text) => failed({ code, text }),
      pauseInput() {},
      resumeInput() {},
    };
    const watch = new WatchCall(this.#context, client, metadata, requiresLeader, null);
    const create = WatchCreateRequest.encode(WatchCreateRequest.create(range));
    watch.message(createRequest(create, 0, startRevision));
    return () => watch.cancelled();
  }
}
