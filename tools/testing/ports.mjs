// Exports the port allocator of the tests to tools that are written in JavaScript.
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
require('../run.cjs');

export const { freePorts } = require('@conclave/testkit/ports');
