/** The executors that executors.json names. */
import { batchExecutor, singleExecutor } from './batch.js';
import { runJest } from './jest.js';
import { runLint, runTypecheck } from './static-analysis.js';

export const typecheck = singleExecutor(runTypecheck);
export const typecheckBatch = batchExecutor(runTypecheck);
export const lint = singleExecutor(runLint);
export const lintBatch = batchExecutor(runLint);
export const test = singleExecutor(runJest);
export const testBatch = batchExecutor(runJest);
