/** Compares a password with a user's stored one, which only a login can do. */
import { AuthService, EtcdError } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { failureText } from '../../shared/subcommand/errors.js';

/** Returns `none` if the user was created without a password. Throws if authentication is disabled. */
export async function tryPassword(
  anonymous: Endpoints,
  name: string,
  password: string,
): Promise<'same' | 'other' | 'none'> {
  try {
    await anonymous.request(AuthService.authenticate, { name, password });
    return 'same';
  } catch (error) {
    if (failureText(error) === EtcdError.LOGIN_FAILED) return 'other';
    if (failureText(error).includes('no password user')) return 'none';
    throw error;
  }
}
