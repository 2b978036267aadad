import type { DiskFailure, EngineRow, IncomingFiles, StateFile } from '@conclave/base';
import { MemoryDataDirectory, TaskQueue } from '@conclave/testkit';
import { FileManifest, FileWriter, MANIFEST_KEY, blockKey } from './file-rows.js';

/** Writes the rows, flushes and seals. Returns the first error and the names of the files. */
function receive(rows: readonly EngineRow[]): { error: string | undefined; names: string[] } {
  const tasks = new TaskQueue();
  const directory = new MemoryDataDirectory(tasks, { stateNumber: 1, firstSegment: 1 });
  let failure = null as DiskFailure | null;
  directory.openIncoming(2, (_failure, files) => {
    const writer = new FileWriter(2, files as IncomingFiles);
    writer.write(rows, (rejected) => {
      failure = rejected;
      if (rejected === null) writer.flush(() => writer.seal((unsealed) => (failure = unsealed)));
    });
  });
  tasks.run();
  return { error: failure?.message, names: [...(directory.incoming(2)?.contents.keys() ?? [])] };
}

function manifest(files: readonly StateFile[], blockBytes = 4): EngineRow {
  return { key: MANIFEST_KEY, value: new FileManifest(files, blockBytes).encoded };
}

function block(number: number, bytes: number): EngineRow {
  return { key: blockKey(number), value: new Uint8Array(bytes) };
}

test.each(['', '..', '../identity', '/a', 'a/b', 'a\\b', '.hidden', 'a\0', 'a\n', 'x'.repeat(129)])(
  'rejects the file name %j',
  (name) => {
    const { error, names } = receive([manifest([{ name, bytes: 1 }]), block(0, 1)]);
    expect([error, names]).toEqual([expect.stringContaining('snapshot manifest'), []]);
  },
);

const A = { name: 'a', bytes: 6 };

test.each<[string, EngineRow[], string]>([
  ['a repeated name', [manifest([A, A])], 'file a is repeated or out of order'],
  ['a block size of 0', [manifest([A], 0)], 'the block size is 0'],
  ['too many blocks', [manifest([{ name: 'a', bytes: 2 ** 40 }])], 'the files are too large'],
  ['a block before the manifest', [block(0, 4)], 'unexpected block'],
  ['a skipped block', [manifest([A]), block(1, 2)], 'unexpected block'],
  ['an extra block', [manifest([A]), block(0, 4), block(1, 2), block(2, 1)], 'unexpected block'],
  ['a long block', [manifest([A]), block(0, 4), block(1, 4)], 'expected 2 bytes of file a, got 4'],
  ['a short block', [manifest([A]), block(0, 3)], 'expected 4 bytes of file a, got 3'],
  ['a missing block', [manifest([A]), block(0, 4)], 'the snapshot ends before its last file'],
  ['no manifest', [], 'the snapshot ends before its last file'],
])('rejects %s', (_name, rows, error) => {
  expect(receive(rows).error).toContain(error);
});
