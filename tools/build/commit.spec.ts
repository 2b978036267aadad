import { execFileSync } from 'node:child_process';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestWorkspace } from '../testing/workspace.js';
import { buildCommit } from './commit.js';

testWithPrograms('git')('a checkout reports its commit, even if tagged, and its changes', () => {
  const workspace = new TestWorkspace();
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.org'];
  const git = (...args: string[]): string =>
    execFileSync('git', [...identity, ...args], { cwd: workspace.root, stdio: 'pipe' }).toString();
  git('init');
  git('add', '.');
  git('commit', '-m', 'first');
  git('tag', '-a', 'v1.2.3', '-m', 'release');
  const commit = git('rev-parse', 'HEAD').slice(0, 8);
  expect(buildCommit(workspace.root, {})).toBe(commit);
  workspace.write('package.json', { version: '1.2.4' });
  expect(buildCommit(workspace.root, {})).toBe(`${commit}-dirty`);
});

const COMMIT = '0123456789abcdef0123456789abcdef01234567';
const BRANCH = 'ref: refs/heads/main\n';

test.each([
  ['a detached HEAD', { HEAD: `${COMMIT}\n` }],
  ['a branch', { HEAD: BRANCH, 'refs/heads/main': COMMIT, 'packed-refs': 'f00d refs/heads/main' }],
  [
    'a packed branch',
    { HEAD: BRANCH, 'packed-refs': `f00d refs/heads/a\n${COMMIT} refs/heads/main` },
  ],
])("the image's build context reports the commit of %s", (_name, files) => {
  const workspace = new TestWorkspace();
  for (const [file, text] of Object.entries(files)) workspace.write(`.git/${file}`, text);
  expect(buildCommit(workspace.root, {})).toBe('01234567');
});

test('sources without a history report the commit that the environment names', () => {
  const { root } = new TestWorkspace();
  expect(buildCommit(root, { CONCLAVE_COMMIT: '0123456789abcdef' })).toBe('01234567');
  expect(buildCommit(root, { CONCLAVE_COMMIT: '' })).toBe('unknown');
});
