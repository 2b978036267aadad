/** The linters and the unit tests of the Python, Go and shell clients. */
import * as path from 'node:path';
import { CLIENT_TOOLS } from '../../apps/e2e/src/testing/client-tools.js';
import { GO_AND_SHELL_COMMANDS } from './go-client.js';
import type { Pipeline } from './pipeline.js';
import { PYTHON_COMMANDS } from './python-client.js';

const COMMANDS = [...PYTHON_COMMANDS, ...GO_AND_SHELL_COMMANDS];

export function checkClients(pipeline: Pipeline): void {
  const PATH = path.join(CLIENT_TOOLS, 'bin') + path.delimiter + process.env['PATH'];
  for (const line of COMMANDS) pipeline.command(line, { PATH });
}
