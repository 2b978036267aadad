/**
 * Skips tests whose prerequisite, such as an external program, is missing. CI sets
 * REQUIRE_PREREQUISITES=1, which turns each of these skips into a failure of the test file.
 */
import { spawnSync } from 'node:child_process';

/** Returns `isAvailable`. Throws instead of returning false if prerequisites are required. */
export function hasPrerequisite(name: string, isAvailable: boolean): boolean {
  if (!isAvailable && process.env['REQUIRE_PREREQUISITES'] === '1') {
    throw new Error(`missing prerequisite: ${name} (REQUIRE_PREREQUISITES=1 forbids skipping)`);
  }
  return isAvailable;
}

export function hasProgram(program: string): boolean {
  return hasPrerequisite(`${program} on PATH`, spawnSync('which', [program]).status === 0);
}

/** Returns `test` if all programs are on PATH, and `test.skip` otherwise. */
export function testWithPrograms(...programs: string[]): jest.It {
  return programs.every(hasProgram) ? test : test.skip;
}

/** Returns `test` if the Git history has all commits, and `test.skip` in a shallow clone. */
export function testWithCommits(...commits: string[]): jest.It {
  const hasCommit = (commit: string): boolean => {
    const { status } = spawnSync('git', ['cat-file', '-e', commit], { cwd: __dirname });
    return hasPrerequisite(`commit ${commit} in the Git history`, status === 0);
  };
  return commits.every(hasCommit) ? test : test.skip;
}
