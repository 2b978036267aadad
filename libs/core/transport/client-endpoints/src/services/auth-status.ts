import { type CallHandler, ExtensionMetadata, type StatusCode, peerAt } from '@conclave/base';
import { callOnce } from '@conclave/sockets';
import { AuthService, AuthStatusResponse } from '@conclave/wire';

export type AuthStatus =
  | ({ readonly ok: true } & AuthStatusResponse)
  | { readonly ok: false; readonly code: StatusCode; readonly message: string };

const TIMEOUT_MS = 5_000;

/** Reads a member's local state, so it needs no leader. It fails if `token` is given and invalid. */
export function readAuthStatus(handler: CallHandler, token?: string): Promise<AuthStatus> {
  const metadata = new Map<string, string>([[ExtensionMetadata.SERIALIZABLE, 'true']]);
  if (token !== undefined) metadata.set('token', token);
  return new Promise((resolve) => {
    const done = (code: StatusCode, message: string, bytes: Uint8Array | null): void =>
      resolve(
        bytes ? { ok: true, ...AuthStatusResponse.decode(bytes) } : { ok: false, code, message },
      );
    const caller = { metadata, peer: peerAt('edge') };
    callOnce(handler, AuthService.authStatus.path, new Uint8Array(), TIMEOUT_MS, done, caller);
  });
}
