import { type ClientCall, type ClientCallEvents, type Metadata, Status } from '@conclave/base';
import { GrpcChannel, type GrpcChannelOptions } from '@conclave/grpc-client';
import type { ReconnectMonitor } from '../connection/reconnect-monitor.js';
import { type CallFailure, type HintContext, recordFailure, recordSuccess } from './failure-log.js';

/** Records the outcome of each call in the failure log, and passes it to the monitor. */
export class ObservedChannel extends GrpcChannel {
  readonly #context: HintContext & Pick<CallFailure, 'reconnect'>;
  readonly #monitor: ReconnectMonitor;
  /** Closing the channel ends its calls, which is not a failure of the endpoint. */
  #isClosed = false;

  constructor(
    url: string,
    options: GrpcChannelOptions,
    context: HintContext,
    monitor: ReconnectMonitor,
  ) {
    super(url, options);
    this.#monitor = monitor;
    this.#context = { ...context, reconnect: () => new GrpcChannel(url, options) };
  }

  override open(
    method: string,
    metadata: Metadata,
    timeoutMs: number | null,
    events: ClientCallEvents,
  ): ClientCall {
    const { url } = this;
    return super.open(method, metadata, timeoutMs, {
      message: (bytes) => {
        // A stream may never end with OK.
        recordSuccess(url, this.#context);
        this.#monitor.responded();
        events.message(bytes);
      },
      drained: () => events.drained(),
      ended: (code, message, origin = 'handler') => {
        if (code === Status.OK) {
          recordSuccess(url, this.#context);
        } else if (!this.#isClosed && code !== Status.CANCELLED) {
          const isFromServer = origin === 'handler';
          recordFailure({ ...this.#context, url, code, message, isFromServer });
        }
        const status = this.#isClosed
          ? code
          : this.#monitor.ended(code, message, timeoutMs !== null);
        events.ended(status, message, origin);
      },
    });
  }

  override close(): void {
    this.#isClosed = true;
    super.close();
  }
}
