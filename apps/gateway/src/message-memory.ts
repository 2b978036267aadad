/** Refuses a request that the gateway cannot buffer. Only its own `--max-request-bytes` allows one. */
import { ETCD_DEFAULTS, type Probe } from '@conclave/base';
import { hardLimits, messageBytesMax } from '@conclave/process';
import { EtcdError } from '@conclave/wire';

const MIB = 2 ** 20;
/** The least that was measured, so that a request is refused only if it cannot fit. */
const IDLE_BYTES = 24 * MIB;
const MEMORY_PER_REQUEST_BYTE = 1.7;
const WARNING_MS = 60_000;

/** See `GrpcLimits.checkMessageMemory`. Clients compare the error with etcd's, so the log has the cause. */
export function messageMemoryCheck(
  probe: Pick<Probe, 'log'>,
  limitBytes = hardLimits().totalBytes,
): (bytes: number) => string | null {
  const bytesMax = Math.max(
    (limitBytes - IDLE_BYTES) / MEMORY_PER_REQUEST_BYTE,
    messageBytesMax(ETCD_DEFAULTS.maxRequestBytes),
  );
  let warnedMs = Number.NEGATIVE_INFINITY;
  return (bytes) => {
    if (bytes <= bytesMax) return null;
    if (performance.now() - warnedMs >= WARNING_MS) {
      warnedMs = performance.now();
      probe.log('warn', 'refused a request that does not fit into memory', {
        'request-bytes': bytes,
        'request-bytes-max': Math.floor(bytesMax),
        advice: 'send smaller requests, or raise the memory limit',
      });
    }
    return EtcdError.REQUEST_TOO_LARGE;
  };
}
