/** The machine-readable test results: one file per project, which is also an output of its Nx task. */
import * as path from 'node:path';
import { formatJson, listFiles, readJson, writeAtomically } from '../workspace/files.js';

export const RESULTS_FOLDER = 'dist/test-results';

export interface TestResults {
  passed: number;
  /** Test names, each with the start of its error on a second line. */
  readonly failed: string[];
  readonly skipped: string[];
  readonly durations?: { readonly file: string; readonly seconds: number }[];
}

export function writeResults(root: string, project: string, results: TestResults): void {
  writeAtomically(path.join(root, RESULTS_FOLDER, `${project}.json`), formatJson(results));
}

export function readAllResults(root: string): TestResults {
  return mergeResults(listFiles(root, RESULTS_FOLDER).map((file) => readJson(root, file)));
}

export function mergeResults(all: readonly TestResults[]): TestResults {
  return {
    passed: all.reduce((sum, { passed }) => sum + passed, 0),
    failed: all.flatMap(({ failed }) => failed),
    skipped: all.flatMap(({ skipped }) => skipped),
    durations: all.flatMap(({ durations = [] }) => durations),
  };
}

export function formatCounts({ passed, failed, skipped }: TestResults): string {
  return `${passed} passed, ${failed.length} failed, ${skipped.length} skipped`;
}
