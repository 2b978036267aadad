// Jest does not transform its sequencer.
require('../run.cjs');
module.exports = require('./e2e-sequencer.ts').LongestFirstSequencer;
