import * as path from 'node:path';
import { buildSync, transformSync } from 'esbuild';
import { ROOT } from '../../workspace/files.js';
import { MECHANISMS, disable } from './ablations.js';

const bundleOf = (file: string): string =>
  buildSync({
    entryPoints: [path.join(ROOT, 'libs/core', file)],
    bundle: true,
    packages: 'external',
    write: false,
  }).outputFiles[0]!.text;
const source =
  bundleOf('server/overload/src/index.ts') + bundleOf('transport/grpc/src/http2/frame-parser.ts');

test.each(MECHANISMS)('the ablation of %s matches the source once, and is valid code', (name) => {
  expect(transformSync(disable(name, source)).code).not.toBe(transformSync(source).code);
});
