// Jest loads this file without the TypeScript loader.
require('../run.cjs');
module.exports = require('./test-runner.ts').runTestFile;
