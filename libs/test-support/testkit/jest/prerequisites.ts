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
  const isOnPath = spawnSync('sh', ['-c', 'command -v "$0"', program]).status === 0;
  return hasPrerequisite(`${program} on PATH`, isOnPath);
}

/** Returns `runner` if `isMet`. Otherwise, its tests are listed as skipped, with the requirement. */
export function requiring<Runner extends jest.It | jest.Describe>(
  runner: Runner,
  requirement: string,
  isMet: boolean,
): Runner {
  if (isMet) return runner;
  type Define = (name: string, ...rest: unknown[]) => void;
  const skip = (runner.skip ?? runner) as unknown as Define & { each(rows: unknown): Define };
  const named =
    (define: Define): Define =>
    (name, ...rest) =>
      define(`${name} (requires ${requirement})`, ...rest);
  const each = (rows: unknown): Define => named(skip.each(rows));
  return Object.assign(named(skip), { each }) as unknown as Runner;
}

/** For a test that uses `/proc`, abstract sockets, or loopback addresses other than 127.0.0.1. */
export function linuxOnly<Runner extends jest.It | jest.Describe>(runner: Runner): Runner {
  return requiring(runner, 'Linux', process.platform === 'linux');
}

/** The `openssl` of macOS is LibreSSL, which has other flags and messages. */
export function withOpenSsl<Runner extends jest.It | jest.Describe>(runner: Runner): Runner {
  const { stdout } = spawnSync('openssl', ['version'], { encoding: 'utf8' });
  const isAvailable = hasPrerequisite('OpenSSL', stdout?.startsWith('OpenSSL') ?? false);
  return requiring(runner, 'OpenSSL', isAvailable);
}

/** Skips the test unless all programs are on PATH. */
export function testWithPrograms(...programs: string[]): jest.It {
  return requiring(test, programs.join(', '), programs.every(hasProgram));
}

/** Skips the test unless the Git history has all commits. A shallow clone or an archive does not. */
export function testWithCommits(...commits: string[]): jest.It {
  const hasCommit = (commit: string): boolean => {
    const { status } = spawnSync('git', ['cat-file', '-e', commit], { cwd: __dirname });
    return hasPrerequisite(`commit ${commit} in the Git history`, status === 0);
  };
  return requiring(test, 'the Git history', commits.every(hasCommit));
}
