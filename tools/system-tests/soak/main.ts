/** `npm run soak`. Exit codes: 0 on success, 1 for a violation, and 2 for a usage error. */
import { runSubcommand } from '../../command.js';
import { churn } from './churn.js';
import { kubernetes } from './workload.js';

runSubcommand('npm run soak --', { kubernetes, churn });
