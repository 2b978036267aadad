/** `elect`: campaigns and remains the leader until interrupted, or observes the election. */
import { Status, assertDefined } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { ElectionService, RangeResponse } from '@conclave/wire';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import { type EtcdctlContext, etcdctlCommand } from '../../shared/subcommand/etcdctl-command.js';
import { ELECT } from './flags.js';
import { DEFAULT_TTL_SECONDS, showAndHold, withLock } from './hold-lock.js';

const RETRY_MS = 500;

export const electCommand = etcdctlCommand({
  flags: ELECT,
  responseType: RangeResponse,
  read: ({ flags, words }) => {
    const [name, proposal = null, ...more] = words;
    if (name === undefined || more.length > 0) {
      throw new ArgumentError(
        'elect takes one election name argument and an optional proposal argument',
      );
    }
    const isListening = flags.bool('listen');
    if (proposal === null && !isListening) {
      throw new ArgumentError('no proposal argument but -l not set');
    }
    if (proposal !== null && isListening) throw new ArgumentError('proposal given but -l is set');
    return { name, proposal };
  },
  run: ({ name, proposal }, context) =>
    proposal === null ? observe(name, context) : campaign(name, proposal, context),
});

function campaign(name: Uint8Array, value: Uint8Array, context: EtcdctlContext): Promise<void> {
  return withLock(context, name, { ttl: DEFAULT_TTL_SECONDS, value }, (held) =>
    showAndHold(context, held, 'elect: session expired'),
  );
}

/**
 * Prints each leader until interrupted or standard output is closed. Fails over to the next
 * endpoint.
 */
async function observe(
  name: Uint8Array,
  { endpoints, printer, out }: EtcdctlContext,
): Promise<void> {
  const { urls } = endpoints;
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    endpoints.close();
  };
  process.once('SIGINT', stop).once('SIGTERM', stop);
  let lastRevision = 0;
  let isKnown = false;
  for (let attempt = 0; ; attempt++) {
    const url = assertDefined(urls[attempt % urls.length], 'an endpoint');
    try {
      const leaders = endpoints.requestStream(ElectionService.observe, { name }, { endpoint: url });
      for await (const { header, kv } of leaders) {
        isKnown = true;
        // After a failover, the new member repeats the current leader.
        if (kv === null || kv.modRevision <= lastRevision) continue;
        lastRevision = kv.modRevision;
        printer.show(RangeResponse, RangeResponse.create({ header, kvs: [kv] }));
        if (out.gone) return;
      }
    } catch (error) {
      if (isStopped) return;
      const isLost = error instanceof ClientError && error.status === Status.UNAVAILABLE;
      if (!isLost || (!isKnown && attempt + 1 >= urls.length)) throw error;
    }
    if (isStopped) return;
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}
