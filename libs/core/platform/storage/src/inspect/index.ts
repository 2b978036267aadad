/** Reads a data directory without locking or changing it. */
export { messageOfDamage, readDirectory, readState } from './read-directory.js';
export { FrozenLogDisk } from './frozen-log-disk.js';
export { backgroundVerifier, findDamagedFiles, verifyRows } from './verify-directory.js';
export { salvageDirectory } from './salvage-directory.js';
