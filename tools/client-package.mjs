// The stable entry point to tools/build/client-package.ts, for scripts outside this repository.
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
require('./run.cjs');
require('./build/client-package.ts');
