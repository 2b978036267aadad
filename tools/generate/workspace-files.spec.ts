import { TestWorkspace } from '../testing/workspace.js';
import { workspaceFiles } from './workspace-files.js';

test('derives the TypeScript configuration and the lock entries from package.json', () => {
  const workspace = new TestWorkspace();
  workspace.write('libs/core/raft/tsconfig.json', { exclude: ['a'], references: [{ path: 'b' }] });
  workspace.write('package-lock.json', { packages: { 'libs/old': {}, 'node_modules/ws': {} } });
  const files = workspaceFiles(workspace.root);
  const read = (file: string) => JSON.parse(files.get(file) ?? '');
  expect(read('libs/core/raft/tsconfig.json')).toEqual({
    extends: '../../../tsconfig.pure.json',
    exclude: ['a'],
    references: [{ path: '../base' }],
  });
  expect(read('apps/cli/tsconfig.json').extends).toBe('../../tsconfig.package.json');
  expect(read('tsconfig.json').references).toContainEqual({ path: './apps/cli' });
  const { packages } = read('package-lock.json');
  expect(packages['libs/old']).toBeUndefined();
  expect(packages).toMatchObject({
    'libs/core/raft': { dependencies: { '@conclave/base': '*' } },
    'node_modules/@conclave/raft': { resolved: 'libs/core/raft', link: true },
    'node_modules/ws': {},
  });
});
