/** The results of the gate on one commit. A later run on that commit omits the parts that have passed. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { UsageError } from '../command.js';
import { formatJson, readJson, writeAtomically } from '../workspace/files.js';

interface Attempt {
  readonly part: string;
  readonly hasPassed: boolean;
  readonly seconds: number;
}

/** Returns null if a file is changed or untracked. */
function cleanCommit(root: string): string | null {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
  return git('status', '--porcelain') === '' ? git('rev-parse', '--short=12', 'HEAD') : null;
}

export class GateRecord {
  readonly #root: string;
  readonly #commit: string;
  readonly #file: string;
  readonly #attempts: Attempt[];

  constructor(root: string) {
    const commit = cleanCommit(root);
    if (commit === null) throw new UsageError('the gate requires a checkout without changes');
    this.#root = root;
    this.#commit = commit;
    this.#file = `.nx/gate/${commit}.json`;
    this.#attempts = fs.existsSync(path.join(root, this.#file)) ? readJson(root, this.#file) : [];
  }

  hasPassed(part: string): boolean {
    return this.#attempts.some((one) => one.part === part && one.hasPassed);
  }

  add(attempt: Attempt): void {
    if (cleanCommit(this.#root) !== this.#commit)
      throw new Error(`the checkout changed during ${attempt.part}; its result was not recorded`);
    this.#attempts.push(attempt);
    writeAtomically(path.join(this.#root, this.#file), formatJson(this.#attempts));
  }

  /** Includes failed attempts, so that a repetition cannot hide a flaky test. */
  format(parts: readonly string[]): string {
    const lines = parts.flatMap((part) => {
      const results = this.#attempts
        .filter((one) => one.part === part)
        .map(({ hasPassed, seconds }) => `${hasPassed ? 'passed' : 'FAILED'} in ${seconds} s`);
      return `${part.padEnd(16)}${this.#commit}  ${results.join(', then ') || 'not run'}`;
    });
    const verdict = parts.every((part) => this.hasPassed(part)) ? 'has' : 'has not';
    return [...lines, `${this.#commit} ${verdict} passed the gate`].join('\n');
  }
}
