/**
 * `npm run bench`. The results are in docs/reference/benchmarks.md and RESULTS.md.
 *
 * Exit codes: 0 on success, 1 if a measurement failed, and 2 for a usage error.
 */
import { runSubcommand } from '../command.js';
import { commands } from './commands/main.js';
import { failover } from './failover/main.js';
import { flood } from './flood/main.js';
import { follow } from './follow.js';
import { hosts } from './hosts/main.js';
import { http } from './http/main.js';
import { interfaces } from './interfaces/main.js';
import { get } from './key-load.js';
import { kubernetes } from './kubernetes/main.js';
import { level } from './level.js';
import { ordinary } from './ordinary.js';
import { python } from './python/main.js';
import { recovery, report } from './report/main.js';
import { service } from './service/main.js';
import { storm } from './storm/main.js';
import { workloads } from './workloads/main.js';

runSubcommand('npm run bench --', {
  hosts,
  ordinary,
  workloads,
  http,
  commands,
  report,
  recovery,
  kubernetes,
  failover,
  service,
  storm,
  flood,
  level,
  python,
  follow,
  interfaces,
  get,
});
