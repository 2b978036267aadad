/**
 * `--root-password-file`: creates the user root and enables authentication before the member serves
 * clients. Every step is idempotent, because members run them concurrently and can crash between them.
 * An existing root user keeps its password.
 */
import { ROOT } from '@conclave/auth';
import { type CallHandler, type Probe, Status, secretFileError, secretText } from '@conclave/base';
import { callOnce, readSettingFile } from '@conclave/sockets';
import { AuthService, EtcdError, type MethodDescriptor } from '@conclave/wire';

const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_MS = 250;
const ALREADY_DONE: readonly string[] = [EtcdError.USER_EXISTS, EtcdError.ROLE_EXISTS];

export interface RootUserPorts {
  readonly api: CallHandler;
  readonly probe: Probe;
  /** Reads the member's own state, which requires no quorum. */
  isAuthEnabled(): boolean;
}

/** Returns null if `file` is ''. Throws if the file is unusable. */
export function readRootPassword(file: string, probe: Probe): string | null {
  if (file === '') return null;
  let bytes: Buffer;
  try {
    bytes = readSettingFile(file);
  } catch (error) {
    throw new Error(`cannot read --root-password-file: ${secretFileError(error)}`);
  }
  const warn = (problem: string): void =>
    probe.log('warn', `--root-password-file: ${problem}`, { file });
  const secret = secretText(bytes);
  // An error would also stop a member whose cluster has enabled authentication long ago.
  if (!secret.ok) warn(`the password may differ from the intended one, because ${secret.reason}`);
  const password = secret.ok ? secret.text : bytes.toString().replace(/\r?\n$/, '');
  if (password === '') throw new Error(`--root-password-file ${file} is empty`);
  if (secret.ok && (password !== password.trim() || password.includes('\n'))) {
    warn('the password has several lines, or starts or ends with a space; they are part of it');
  }
  return password;
}

/** Resolves when authentication is enabled. Waits for as long as the cluster has no quorum. */
export async function enableAuthentication(password: string, ports: RootUserPorts): Promise<void> {
  const { api, probe } = ports;
  let reported = '';
  while (!ports.isAuthEnabled()) {
    const error =
      (await request(api, AuthService.userAdd, { name: ROOT, password })) ??
      (await request(api, AuthService.roleAdd, { name: ROOT })) ??
      (await request(api, AuthService.userGrantRole, { user: ROOT, role: ROOT })) ??
      (await request(api, AuthService.authEnable, {}));
    if (error === null) return probe.log('info', 'enabled authentication for --root-password-file');
    if (error !== reported) probe.log('warn', 'waiting to enable authentication', { error });
    reported = error;
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/** Resolves to null on success, and otherwise to the error message. */
function request<Q, R>(
  api: CallHandler,
  method: MethodDescriptor<Q, R>,
  fields: Partial<Q>,
): Promise<string | null> {
  const body = method.request.encode(method.request.create(fields));
  return new Promise((resolve) => {
    callOnce(api, method.path, body, REQUEST_TIMEOUT_MS, (code, message) => {
      resolve(code === Status.OK || ALREADY_DONE.includes(message) ? null : message);
    });
  });
}
