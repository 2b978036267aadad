/** Access to glibc's memory allocator. */
type NativeFunction = ReturnType<ReturnType<typeof import('koffi').load>['func']>;

/** Parameters of `mallopt`. */
const M_MMAP_THRESHOLD = -3;
const M_ARENA_MAX = -8;
const ARENAS_MAX = 2;
/** glibc's initial threshold. */
const MMAP_THRESHOLD_BYTES = 128 * 1024;

/** Returns null if the C library does not have the function. */
export function loadGlibcFunction(declaration: string): NativeFunction | null {
  try {
    const koffi = require('koffi') as typeof import('koffi');
    return koffi.load(null).func(declaration);
  } catch {
    return null;
  }
}

/**
 * Makes new threads share the existing arenas. By default each thread gets its own, which retains
 * what is freed there. RocksDB allocates on every thread of the pool, so under load about a quarter
 * of the resident memory would be free. Call this before the pool is used.
 */
export function limitMallocArenas(): void {
  setMallocOption('MALLOC_ARENA_MAX', M_ARENA_MAX, ARENAS_MAX);
}

/**
 * Maps large buffers individually, so that freeing one returns its memory, at the cost of page
 * faults. By default, glibc raises the threshold to the largest freed size, and a member that
 * handles large requests then retains about 100 MiB of free memory.
 */
export function fixMmapThreshold(): void {
  setMallocOption('MALLOC_MMAP_THRESHOLD_', M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
}

/** An operator's environment variable takes precedence. */
function setMallocOption(variable: string, parameter: number, value: number): void {
  if (process.env[variable] !== undefined) return;
  loadGlibcFunction('int mallopt(int parameter, int value)')?.(parameter, value);
}
