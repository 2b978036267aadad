import type { RocksDatabase } from './binding.js';
import { TableSizes } from './table-sizes.js';

test.each(['in order', 'in reverse order'])(
  'overlapping flushes that finish %s subtract each write once',
  async (order) => {
    const sizes = new TableSizes({} as RocksDatabase);
    const finishers: (() => void)[] = [];
    const flush = (): Promise<void> => sizes.flushed(new Promise((end) => finishers.push(end)));
    sizes.wrote(1, 1_000);
    const first = flush();
    sizes.wrote(1, 200);
    const second = flush();
    sizes.wrote(1, 30);
    for (const finish of order === 'in order' ? finishers : finishers.toReversed()) finish();
    await Promise.all([first, second]);
    expect(sizes.bytes).toEqual({ total: 30, inUse: 30 });
  },
);
