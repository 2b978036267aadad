/**
 * Selects the cases that are too slow for every change. They run only with ALL=1, and are otherwise
 * listed as skipped. `.ci/run --long` sets the variable, and runs every test file that imports this module.
 */
export const isExhaustive = process.env['ALL'] !== undefined;

export const exhaustiveTest = isExhaustive ? test : test.skip;
export const describeExhaustive = isExhaustive ? describe : describe.skip;
