/**
 * The work of the service `access` on `access.yml`. Each function returns a problem on one line, for the log
 * and for `doctor`, or '' if there is none.
 */
import { decodeUtf8 } from '@conclave/base';
import { AuthService } from '@conclave/wire';
import type { CommandCall } from '../../shared/command.js';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { Output } from '../../shared/terminal/output.js';
import { applyCommand } from '../apply/apply.js';
import { openClusterProblem } from '../apply/initial-run.js';
import { readDeclaration } from '../apply/read-declaration.js';

class MemoryOutput extends Output {
  content = '';

  protected override write(bytes: Uint8Array): void {
    this.content += decodeUtf8(bytes);
  }
}

export async function applyInitialAccess(
  call: CommandCall,
  file: string,
  endpoint: string,
): Promise<string> {
  const err = new MemoryOutput(-1, false);
  const args = [file, '--initial', '--endpoints', endpoint];
  if ((await applyCommand({ ...call, err, path: ['apply'], args })) !== 0)
    return err.content
      .replace(/^Error: /m, '')
      .replace(/\.?\nHint: /, '. Hint: ')
      .replace(/\s+/g, ' ')
      .trim();
  call.err.text(err.content);
  return '';
}

/** A restore can disable authentication while the service keeps running. */
export async function checkAuthentication(endpoints: Endpoints, file: string): Promise<string> {
  if ((await endpoints.request(AuthService.authStatus, {})).enabled) return '';
  return openClusterProblem(file, readDeclaration(file, { skipsPasswords: true }));
}
