/** Mutants of the protection against lost and damaged files. */
import type { Mutant } from './mutant.js';

const STORAGE = 'libs/core/platform/storage/src';

export const DAMAGE_UNIT: Mutant[] = [
  {
    id: '661',
    what: 'the WAL segments keep the extension .log',
    tests: 'log/log-paths.spec',
    file: `${STORAGE}/log/log-paths.ts`,
    find: 'files.filter((file) => nameOf(file) !== file)',
    replace: 'files.slice(0, 0)',
  },
  {
    id: '662',
    what: 'a running member overlooks a truncated table',
    tests: 'member/restore-files.spec',
    file: `${STORAGE}/rocksdb/live-files.ts`,
    find: 'size < bytes',
    replace: 'size < 0',
  },
  {
    id: '663',
    what: 'a damaged snapshot is installed',
    tests: 'rocksdb/verify-state.slow.spec',
    file: `${STORAGE}/member/state-files.ts`,
    find: "verdict.type !== 'intact'",
    replace: "verdict.type === 'unknown'",
  },
  {
    id: '680',
    what: 'a table that is deleted during a scrub counts as damage',
    tests: 'rocksdb/verify-state.slow.spec',
    file: `${STORAGE}/rocksdb/verify-state.ts`,
    find: "error.code === 'ENOENT' ? null :",
    replace: "error.code === 'ENOENT' ? 'damaged' :",
  },
  {
    id: '681',
    what: 'a checksum mismatch in deleted rows is ignored',
    tests: 'startup/damaged-directory.slow.spec',
    file: `${STORAGE}/rocksdb/verify-state.ts`,
    find: "result === 'intact' || result === null",
    replace: "result !== 'unsupported'",
  },
  {
    id: '682',
    what: 'a table of an unknown format counts as intact',
    tests: 'rocksdb/verify-state.slow.spec',
    file: `${STORAGE}/rocksdb/verify-state.ts`,
    find: "result === 'intact' || result === null",
    replace: "result !== 'damaged'",
  },
  {
    id: '664',
    what: 'a start creates a database over existing tables',
    tests: 'rocksdb/verify-state.slow.spec',
    file: `${STORAGE}/rocksdb/open-database.ts`,
    find: 'createIfMissing: isNew',
    replace: 'createIfMissing: true',
  },
  {
    id: '665',
    what: 'a readable state cannot continue without its WAL',
    tests: 'startup/damaged-directory.slow.spec',
    file: `${STORAGE}/inspect/read-directory.ts`,
    find: '!identity || isOtherLog',
    replace: '!identity || !disk || isOtherLog',
  },
  {
    id: '666',
    what: 'a file is reported as written before its directory is synced',
    tests: 'certs/src/pair-files.spec',
    file: `${STORAGE}/files/durable-file.ts`,
    find: '  syncParentSync(to);',
    replace: '',
  },
];
