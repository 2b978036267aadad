import {
  type CallHandler,
  type RequestHeaders,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
} from '@conclave/base';
import { RangeRequest, RangeResponse, WatchService } from '@conclave/wire';

import type { AlarmName, NodeVersions, NodeView } from '../node-view.js';

/** A fake member. It leaves Watch calls open and treats every other call as a Range. */
export class StubMember implements CallHandler, NodeView {
  readonly requestHeaders: RequestHeaders[] = [];
  readonly ranges: RangeRequest[] = [];
  active: AlarmName[] = [];
  leader = true;
  learner = false;
  rangeFailure: { code: StatusCode; text: string; linearizableOnly: boolean } | null = null;
  isStuck = false;
  cancelled = 0;

  clusterId(): string {
    return 'c1a5';
  }

  versions(): NodeVersions {
    return { server: '3.6.9', cluster: this.leader ? '3.6.0' : null, storage: null };
  }

  alarms(): readonly AlarmName[] {
    return this.active;
  }

  hasLeader(): boolean {
    return this.leader;
  }

  isLearner(): boolean {
    return this.learner;
  }

  debugVars(): Readonly<Record<string, unknown>> {
    return { 'raft.status': { term: 2 } };
  }

  open(call: ServerCall): ServerCallEvents {
    this.requestHeaders.push(call.headers);
    return {
      message: (bytes) => this.#message(call, bytes),
      halfClosed() {},
      cancelled: () => void this.cancelled++,
      drained() {},
    };
  }

  #message(call: ServerCall, bytes: Uint8Array): void {
    if (call.headers.method === WatchService.watch.path || this.isStuck) return;
    const range = RangeRequest.decode(bytes);
    this.ranges.push(range);
    const failure = this.rangeFailure;
    if (failure !== null && !(failure.linearizableOnly && range.serializable)) {
      call.end(failure.code, failure.text);
      return;
    }
    call.send(RangeResponse.encode(RangeResponse.create({ count: 7 })));
    call.end(Status.OK, '');
  }
}
