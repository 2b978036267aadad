import { splitAdvice } from './advice-parts.js';

test.each([
  ['conclavectl alarm disarm', ['conclavectl alarm disarm']],
  [
    'conclavectl compaction 9 && conclavectl defrag --cluster; if that gives no room, delete keys',
    ['conclavectl compaction 9 && conclavectl defrag --cluster'],
  ],
  [
    'add one (conclavectl member add) or remove one (conclavectl member remove)',
    ['conclavectl member add', 'conclavectl member remove'],
  ],
  ['give it more CPU; conclavectl top shows the busiest clients', ['conclavectl top']],
  [
    'replace it: conclavectl member replace 5 --peer-urls URL; then run: conclavectl alarm disarm',
    ['conclavectl member replace 5 --peer-urls URL', 'conclavectl alarm disarm'],
  ],
  ['give the log a faster disk: --wal-dir', []],
])('extracts from %j the commands %j', (cure, commands) => {
  const parts = splitAdvice(cure);
  expect(parts.filter(({ isCommand }) => isCommand).map(({ text }) => text)).toEqual(commands);
  expect(parts.map(({ text }) => text).join('')).toBe(cure);
});
