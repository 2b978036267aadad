/** Access to glibc's memory allocator. */
type NativeFunction = ReturnType<ReturnType<typeof import('koffi').load>['func']>;

/** The `mallopt` parameter that limits the number of arenas. */
const M_ARENA_MAX = -8;
const ARENAS_MAX = 2;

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
  if (process.env['MALLOC_ARENA_MAX'] !== undefined) return;
  loadGlibcFunction('int mallopt(int parameter, int value)')?.(M_ARENA_MAX, ARENAS_MAX);
}
