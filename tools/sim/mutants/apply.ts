/** A Jest setup file that applies the mutant named by MUTANT to the sources that the tests load. */
import { findMutant } from './index.js';
import { mutate } from './mutant.js';

const mutant = findMutant(process.env['MUTANT'] ?? '');
const loader = require('../../run.cjs') as { transform(file: string, text: string): string };
loader.transform = (file, text) => mutate(mutant, file, text);
