// Jest loads this file without the TypeScript loader.
process.setSourceMapsEnabled(true);
require('../run.cjs');
module.exports = require('./environment.ts').SharedEnvironment;
