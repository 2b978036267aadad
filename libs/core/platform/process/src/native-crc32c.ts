/** Speeds up `crc32c` of `@conclave/base` with the CPU's CRC instructions. */
import { type NativeCrc32c, registerNativeCrc32c } from '@conclave/base';

/** Call this once in each thread. The addon is loaded later, and only if it is needed. */
export function enableNativeCrc32c(): void {
  registerNativeCrc32c(loadNativeCrc32c);
}

/** Returns null if the addon cannot be loaded. The JavaScript implementation then stays in use. */
export function loadNativeCrc32c(): NativeCrc32c | null {
  try {
    return (require('@node-rs/crc32') as typeof import('@node-rs/crc32')).crc32c;
  } catch {
    return null;
  }
}
