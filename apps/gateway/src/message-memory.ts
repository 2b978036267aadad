/** Refuses a request that the gateway cannot buffer. Only its own `--max-request-bytes` allows one. */
import { ETCD_DEFAULTS } from '@conclave/base';
import { hardLimits, messageBytesMax } from '@conclave/process';
import { EtcdError } from '@conclave/wire';

const MIB = 2 ** 20;
/** The least that was measured, so that a request is refused only if it cannot fit. */
const IDLE_BYTES = 24 * MIB;
const MEMORY_PER_REQUEST_BYTE = 1.7;

/** See `GrpcLimits.checkMessageMemory`. */
export function messageMemoryCheck(
  limitBytes = hardLimits().totalBytes,
): (bytes: number) => string | null {
  const bytesMax = Math.max(
    (limitBytes - IDLE_BYTES) / MEMORY_PER_REQUEST_BYTE,
    messageBytesMax(ETCD_DEFAULTS.maxRequestBytes),
  );
  const text =
    `${EtcdError.REQUEST_TOO_LARGE}: the gateway has memory for a request of at most ` +
    `${Math.floor(bytesMax / MIB)} MiB; send less data, or raise the memory limit`;
  return (bytes) => (bytes > bytesMax ? text : null);
}
