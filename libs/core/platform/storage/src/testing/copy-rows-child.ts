/** Opens the state in `argv[2]`, copies the rows from `a` to `b` under the prefix `c`, and prints them. */
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { close, flush, get, put, scan, write } from './engine-driver.js';

async function copyRows(directory: string): Promise<void> {
  const engine = await RocksEngine.open(directory);
  const rows = await scan(engine, 'a', 'b');
  for (const [key = '', value = ''] of rows.split(' ').map((row) => row.split('='))) {
    await write(engine, put(`c${key}`, value));
  }
  process.stdout.write(`${await get(engine, 'a100')}\n${rows}`);
  await flush(engine);
  await close(engine);
}

copyRows(process.argv[2] as string).catch((error: Error) => {
  process.stderr.write(error.message);
  process.exitCode = 1;
});
