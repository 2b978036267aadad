/** `npm test`: the static checks, the build and the unit tests. Arguments are passed to Nx. */
import { ROOT } from '../workspace/files.js';
import { Pipeline } from './pipeline.js';

const pipeline = new Pipeline(ROOT, process.argv.slice(2));
pipeline.checkAndTest();
const { summary, exitCode } = pipeline.finish();
console.log(summary);
process.exitCode = exitCode;
