// Forwards to tools/build/previous-release.ts.
import { createRequire } from 'node:module';
import './ensure-deps.mjs';

const require = createRequire(import.meta.url);
require('./run.cjs');
require('./build/previous-release.ts');
