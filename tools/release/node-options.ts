/**
 * The option with which the archives, the packages and the image start Node.js. By default, V8 has
 * four helper threads on any machine. With fewer cores, a garbage collection then waits for helpers
 * that are not running, so this option sizes the pool from the number of cores.
 */
export const NODE_START_OPTION = '--v8-pool-size=0';
