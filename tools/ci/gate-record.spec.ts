import { execFileSync } from 'node:child_process';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestWorkspace } from '../testing/workspace.js';
import { GateRecord } from './gate-record.js';

testWithPrograms('git')('the gate resumes only on the same commit, and keeps its failures', () => {
  const workspace = new TestWorkspace();
  const { root } = workspace;
  const git = 'git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false';
  const commit = (): unknown =>
    execFileSync('sh', ['-c', `git init -q && git add -A && ${git} commit -qm test`], {
      cwd: root,
    });
  workspace.write('.gitignore', '.nx\n');
  commit();
  new GateRecord(root).add({ part: 'a', hasPassed: false, seconds: 1 });
  const resumed = new GateRecord(root);
  expect(resumed.hasPassed('a')).toBe(false);
  resumed.add({ part: 'a', hasPassed: true, seconds: 2 });
  expect(new GateRecord(root).format(['a'])).toMatch(
    /FAILED in 1 s, then passed in 2 s\n\w+ has passed/,
  );
  expect(resumed.format(['a', 'b'])).toMatch(/not run\n\w+ has not passed/);

  workspace.write('fix.ts', '');
  expect(() => resumed.add({ part: 'b', hasPassed: true, seconds: 1 })).toThrow('changed during b');
  expect(() => new GateRecord(root)).toThrow('without changes');
  commit();
  expect(new GateRecord(root).hasPassed('a')).toBe(false);
});
