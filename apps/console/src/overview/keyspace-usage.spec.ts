import { parseKeyspaceUsage } from './keyspace-usage.js';

test('sorts prefixes by size, including their history', () => {
  const prefixes = [
    { prefix: 'many/', keys: 1_000, versions: 1_000, bytesEstimate: 10_000 },
    { prefix: 'large/', keys: 10, versions: 10, bytesEstimate: 30_000 },
    { prefix: 'changed/', keys: 10, versions: 110, bytesEstimate: 5_000 },
    { prefix: 'unknown/', keys: 1, versions: 1, bytesEstimate: null },
  ];
  const usage = parseKeyspaceUsage(JSON.stringify({ keys: 1_021, prefixes }));
  expect(usage.prefixes.map(({ prefix }) => prefix)).toEqual([
    'changed/',
    'large/',
    'many/',
    'unknown/',
  ]);
  expect(usage).toMatchObject({ keys: 1_021, historyBytes: 50_000 });
});
