import { TestWorkspace } from '../testing/workspace.js';
import { checkBoundaries } from './boundaries.js';

const RAFT = 'libs/core/raft/src';
const PROCESS = 'libs/core/platform/process/src';

test.each([
  [`${RAFT}/a.ts`, "import { a } from '@conclave/process';", 'imports @conclave/process'],
  [`${RAFT}/a.ts`, "import type { A } from '@conclave/process';", 'imports @conclave/process'],
  [`${RAFT}/a.ts`, "const a = require('@conclave/process');", 'imports @conclave/process'],
  [`${RAFT}/a.ts`, "const a = await import('ws');", 'imports ws'],
  [`${RAFT}/a.ts`, "import { a } from 'node:fs';", 'a pure package imports node:fs'],
  [`${RAFT}/a.ts`, "export { a } from '../../base/src/a.js';", 'outside its package'],
  [`${PROCESS}/a.ts`, "import 'express';", 'imports express'],
  ['apps/cli/src/shared/a.ts', "import { a } from '../commands/a.js';", 'above the shared layer'],
  ['apps/cli/src/a.ts', "import { a } from '@conclave/testkit';", 'imports @conclave/testkit'],
  [`${PROCESS}/a.ts`, 'new Replica(options);', 'only @conclave/member'],
  [`${PROCESS}/a.spec.ts`, 'new Replica(options);', 'only @conclave/member'],
  [`${PROCESS}/a.ts`, 'openLog(disk);', 'only @conclave/member'],
])('rejects in %s: %s', (file, source, problem) => {
  const workspace = new TestWorkspace();
  workspace.write(file, source);
  expect(checkBoundaries(workspace.root)).toEqual([expect.stringContaining(problem)]);
});

test.each([
  [`${RAFT}/a.ts`, "import { a } from '@conclave/base';"],
  [`${RAFT}/a.ts`, "import { a } from '@conclave/base/subpath';"],
  [`${RAFT}/a.spec.ts`, "import { a } from '@conclave/testkit';"],
  [`${PROCESS}/a.ts`, "import 'ws/lib'; import 'node:fs';"],
  [`${PROCESS}/a.spec.ts`, 'openLog(disk);'],
])('accepts in %s: %s', (file, source) => {
  const workspace = new TestWorkspace();
  workspace.write(file, source);
  expect(checkBoundaries(workspace.root)).toEqual([]);
});

test.each([
  ['libs/core/state/a', { '@conclave/process': '*' }, [], 'layer platform, which is above state'],
  ['libs/optional/a', { '@conclave/process': '*' }, ['pure'], 'is not pure'],
  ['libs/core/state/a', { ws: '8.0.0' }, [], 'this package is pure'],
  ['libs/core/state/a', { '@exodus/bytes': '^1.0.0' }, [], 'must be pinned'],
  ['libs/optional/a', { ws: '^8.0.0' }, [], 'must be pinned'],
  ['libs/optional/a', { lodash: '1.0.0' }, [], 'missing from the dependency tables'],
  ['apps/a', { '@conclave/testkit': '*' }, [], 'only for tests'],
  ['apps/a', { '@conclave/cli': '*' }, [], 'is an app'],
  ['libs/core/a', {}, [], 'a is not a layer'],
  ['libs/other/a', {}, [], 'other is not a layer'],
])('rejects %s with the dependencies %j', (directory, dependencies, tags, problem) => {
  const workspace = new TestWorkspace();
  workspace.addPackage(directory, dependencies, tags);
  expect(checkBoundaries(workspace.root)).toEqual([expect.stringContaining(problem)]);
});

test.each(['gateway', 'discovery', 'optional', 'client'])(
  'no core package may depend on a package in libs/%s',
  (part) => {
    const workspace = new TestWorkspace();
    workspace.addPackage(`libs/${part}/a`, { '@conclave/raft': '*' });
    workspace.addPackage('libs/core/node', { '@conclave/a': '*' });
    expect(checkBoundaries(workspace.root)).toEqual([
      'libs/core/node/package.json: @conclave/a is not part of the core, but this package is',
    ]);
  },
);

test("only one file of the member's program may import an optional package", () => {
  const workspace = new TestWorkspace();
  workspace.addPackage('libs/optional/a');
  workspace.addPackage('apps/node', { '@conclave/a': '*' });
  workspace.write('apps/node/src/features.ts', "import { a } from '@conclave/a';");
  workspace.write('apps/node/src/main.ts', "import type { A } from '@conclave/a/node';");
  expect(checkBoundaries(workspace.root)).toEqual([
    expect.stringMatching(/^apps\/node\/src\/main.ts: .* not part of the core/),
  ]);
});

test('rejects a dependency cycle within a layer', () => {
  const workspace = new TestWorkspace();
  workspace.addPackage('libs/optional/a', { '@conclave/b': '*' });
  workspace.addPackage('libs/optional/b', { '@conclave/a': '*' });
  expect(checkBoundaries(workspace.root)).toEqual([
    'dependency cycle: libs/optional/a -> libs/optional/b -> libs/optional/a',
  ]);
});
