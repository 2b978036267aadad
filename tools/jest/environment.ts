/**
 * Jest's Node.js environment, with a separate temporary directory for each test file. Everything that the
 * tests and their child processes leave in `os.tmpdir()` is deleted when the file finishes.
 */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { TestEnvironment } from 'jest-environment-node';

const SYSTEM_TMPDIR = os.tmpdir();

function setTmpdir(directory: string): void {
  for (const name of ['TMPDIR', 'TEMP']) process.env[name] = directory;
}

// Node.js parses this file at startup, which can double the cost of every process that a test starts.
// Only tests that install packages need it, and they read the renamed variable.
if (process.env['NODE_EXTRA_CA_CERTS'] !== undefined) {
  process.env['HOST_EXTRA_CA_CERTS'] = process.env['NODE_EXTRA_CA_CERTS'];
  delete process.env['NODE_EXTRA_CA_CERTS'];
}

// Jest requires the class itself as the module's export.
module.exports = class extends TestEnvironment {
  readonly #directory: string;

  constructor(...args: ConstructorParameters<typeof TestEnvironment>) {
    const directory = fs.mkdtempSync(path.join(SYSTEM_TMPDIR, 'conclave-'));
    // The base constructor copies `process.env` for the tests.
    setTmpdir(directory);
    super(...args);
    this.#directory = directory;
    // Some tests start processes as another user.
    fs.chmodSync(directory, 0o755);
  }

  override async teardown(): Promise<void> {
    await super.teardown();
    setTmpdir(SYSTEM_TMPDIR);
    fs.rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
};
