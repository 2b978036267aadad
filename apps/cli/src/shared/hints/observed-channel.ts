import { type ClientCall, type ClientCallEvents, type Metadata, Status } from '@conclave/base';
import { GrpcChannel, type GrpcChannelOptions } from '@conclave/grpc-client';
import { type CallFailure, type HintContext, recordFailure, recordSuccess } from './failure-log.js';

/** Records the outcome of each call in the failure log. */
export class ObservedChannel extends GrpcChannel {
  readonly #context: HintContext & Pick<CallFailure, 'reconnect'>;
  /** Closing the channel ends its calls, which is not a failure of the endpoint. */
  #isClosed = false;

  constructor(url: string, options: GrpcChannelOptions, context: HintContext) {
    super(url, options);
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
      message: (bytes) => events.message(bytes),
      drained: () => events.drained(),
      ended: (code, message, origin = 'handler') => {
        if (code === Status.OK) {
          recordSuccess(url, this.#context);
        } else if (!this.#isClosed && code !== Status.CANCELLED) {
          const isFromServer = origin === 'handler';
          recordFailure({ ...this.#context, url, code, message, isFromServer });
        }
        events.ended(code, message, origin);
      },
    });
  }

  override close(): void {
    this.#isClosed = true;
    super.close();
  }
}
