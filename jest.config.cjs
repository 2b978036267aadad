// One configuration for all packages. Tests import sources (the `@conclave/source` condition), so they need
// no build. The end-to-end tests in apps/e2e need the bundles and system packages, and run only with
// CONCLAVE_E2E=1.
const swc = (moduleOptions) => [
  '@swc/jest',
  {
    jsc: { target: 'es2022', parser: { syntax: 'typescript' } },
    module: { type: 'commonjs', ...moduleOptions },
  },
];

/** @type {import('jest').Config} */
module.exports = {
  rootDir: __dirname,
  roots: ['<rootDir>/libs', '<rootDir>/apps', '<rootDir>/tools'],
  testMatch: ['**/*.spec.ts', '**/tools/**/*.spec.cjs'],
  testPathIgnorePatterns: process.env.CONCLAVE_E2E
    ? ['/node_modules/']
    : ['/node_modules/', '<rootDir>/apps/e2e/'],
  // These packages ship only ES modules, which Jest must transform.
  transformIgnorePatterns: ['/node_modules/(?!@peculiar/|asn1js/)'],
  transform: {
    // This index imports the whole member, which most tests do not need, so it loads on first use.
    '/testkit/src/index\\.ts$': swc({ lazy: { patterns: ['.'] } }),
    '^.+\\.ts$|/node_modules/(@peculiar|asn1js)/.+\\.js$': swc({}),
  },
  moduleNameMapper: { '^(\\.{1,2}/.*)\\.js$': '$1' },
  testEnvironmentOptions: {
    customExportConditions: ['@conclave/source', 'node', 'node-addons', 'require', 'default'],
  },
  testEnvironment: '<rootDir>/tools/jest/environment.ts',
  setupFilesAfterEnv: ['<rootDir>/tools/jest/byte-equality.ts'],
  ...(process.env.CONCLAVE_E2E && { testSequencer: '<rootDir>/tools/jest/load-sequencer.cjs' }),
  // The timeout only detects hangs. A busy machine must not fail a test.
  testTimeout: 60_000,
  maxWorkers: 2,
};
