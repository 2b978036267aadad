/** A minimal workspace in a temporary directory, for the tests of the tools. It passes every check. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { formatJson, writeAtomically } from '../workspace/files.js';

export class TestWorkspace {
  readonly root = fs.mkdtempSync(path.join(os.tmpdir(), 'workspace-'));

  constructor() {
    this.write('package.json', { version: '1.2.3' });
    this.write('package-lock.json', { packages: { '': { version: '1.2.3' } } });
    this.write('docs/internals/architecture.md', '| `ws`, `@scope/*` | `lodash` | Reason |\n');
    this.write('CHANGELOG.md', `## 1.2.3 (feature number ${FEATURE_SUPPORTED})\n`);
    this.write('deploy/helm/Chart.yaml', 'apiVersion: v2\nversion: 1.2.3\nappVersion: 1.2.3\n');
    this.write('libs/client/python/pyproject.toml', 'version = "1.2.3"\n');
    this.addPackage('libs/core/base');
    this.addPackage('libs/core/raft', { '@conclave/base': '*' });
    this.addPackage('libs/core/platform/process', { '@conclave/raft': '*', ws: '8.0.0' });
    this.addPackage('libs/test-support/testkit', { '@conclave/raft': '*' });
    this.addPackage('apps/cli', { '@conclave/process': '*', '@scope/a': '1.0.0' });
    this.write(
      'libs/core/platform/process/src/version.ts',
      "export const CONCLAVE_VERSION = '1.2.3';",
    );
  }

  write(file: string, content: string | object): void {
    const text = typeof content === 'string' ? content : formatJson(content);
    writeAtomically(path.join(this.root, file), text);
  }

  addPackage(directory: string, dependencies: Record<string, string> = {}, tags?: string[]): void {
    const name = `@conclave/${path.basename(directory)}`;
    this.write(`${directory}/package.json`, { name, version: '1.2.3', dependencies, nx: { tags } });
  }
}
