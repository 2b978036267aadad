// Forwards to tools/build/client-package.ts.
import { createRequire } from 'node:module';
import './ensure-deps.mjs';

const require = createRequire(import.meta.url);
require('./run.cjs');
require('./build/client-package.ts');
