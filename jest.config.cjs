// One configuration for all packages. Tests import sources through tools/run.cjs, so they need no build.
// The end-to-end tests in apps/e2e need the bundles and system packages, and run only with CONCLAVE_E2E=1.

/** @type {import('jest').Config} */
module.exports = {
  rootDir: __dirname,
  roots: ['<rootDir>/libs', '<rootDir>/apps', '<rootDir>/tools'],
  testMatch: ['**/*.spec.ts'],
  testPathIgnorePatterns: process.env.CONCLAVE_E2E
    ? ['/node_modules/']
    : ['/node_modules/', '<rootDir>/apps/e2e/'],
  transform: {},
  testEnvironment: '<rootDir>/tools/jest/load-environment.cjs',
  testRunner: '<rootDir>/tools/jest/load-test-runner.cjs',
  setupFilesAfterEnv: ['<rootDir>/tools/jest/byte-equality.ts'],
  ...(process.env.CONCLAVE_E2E && { testSequencer: '<rootDir>/tools/jest/load-sequencer.cjs' }),
  // The timeout only detects hangs. A busy machine must not fail a test.
  testTimeout: process.env.CONCLAVE_E2E ? 300_000 : 60_000,
  // Some tests mostly wait, so two workers would not use two cores.
  maxWorkers: process.env.CONCLAVE_E2E ? 4 : 3,
};
