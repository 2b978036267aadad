export { WalWriter } from './wal-writer.js';
export { numberBytes, textRow, writeDatabase } from './write-database.js';
