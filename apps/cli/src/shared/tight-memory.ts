/** Above this limit, the buffers of a fast restore are a small part of it. */
const TIGHT_LIMIT_BYTES = 2 * 2 ** 30;

/** In a pod, a command shares the memory limit with the running member. 0 means no limit. */
export function isMemoryTight(limitBytes = 0): boolean {
  return limitBytes > 0 && limitBytes <= TIGHT_LIMIT_BYTES;
}
