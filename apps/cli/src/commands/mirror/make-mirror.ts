/**
 * `make-mirror`: parses its flags and prints its progress. The mirror itself is in
 * @conclave/migration.
 */
import { encodeUtf8 } from '@conclave/base';
import { Mirror, type MirrorOptions, RemoteCluster } from '@conclave/migration/online';
import {
  type ConnectionSettings,
  prefixedFlags,
  readConnection,
} from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { type Flags, numberOf } from '../../shared/flags/parse-flags.js';
import { ArgumentError, ExitError } from '../../shared/subcommand/errors.js';
import {
  type EtcdctlContext,
  etcdctlCommand,
  onlyWord,
} from '../../shared/subcommand/etcdctl-command.js';
import { promptSecret } from '../../shared/terminal/standard-input.js';
import { MIRROR } from './flags.js';

const REPORT_MS = 30_000;

interface MakeMirrorOptions {
  readonly to: ConnectionSettings;
  readonly options: MirrorOptions;
}

export const mirrorCommand = etcdctlCommand<MakeMirrorOptions>({
  flags: MIRROR,

  read: ({ flags, words }) => {
    const destination = onlyWord(words, 'make-mirror takes one destination argument');
    const isBare = flags.bool('no-dest-prefix');
    const prefix = encodeUtf8(flags.text('prefix'));
    const destPrefix = encodeUtf8(flags.text('dest-prefix'));
    if (isBare && destPrefix.length > 0) {
      throw new ArgumentError(
        '`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one',
      );
    }
    const txnOpsMax = numberOf(flags, 'max-txn-ops');
    if (txnOpsMax < 1)
      throw new ArgumentError(`--max-txn-ops must be at least 1, got ${txnOpsMax}`);
    const options = {
      prefix,
      revision: numberOf(flags, 'rev'),
      txnOpsMax,
      destPrefix: isBare || destPrefix.length > 0 ? destPrefix : prefix,
    };
    return { to: destinationOf(destination, flags), options };
  },
  run: mirror,
});

/** Reads the destination's connection flags, such as `--dest-cert`. */
function destinationOf(endpoints: string, flags: Flags): ConnectionSettings {
  const read = readConnection(prefixedFlags(flags, 'dest-', endpoints, false), {});
  if (typeof read === 'string') throw new ArgumentError(read);
  const { login } = read;
  if (login === null || login.password !== null) return read;
  return { ...read, login: { ...login, password: promptSecret('Destination Password: ') } };
}

async function mirror({ to, options }: MakeMirrorOptions, context: EtcdctlContext): Promise<void> {
  const { endpoints, connection, out, err } = context;
  const { commandTimeoutMs, dialTimeoutMs } = connection;
  const destination = new Endpoints({
    ...to,
    commandTimeoutMs,
    dialTimeoutMs,
    flagPrefix: 'dest-',
  });
  const copy = new Mirror(
    endpoints,
    new RemoteCluster('the destination', destination, err.print),
    options,
  );
  const timer = setInterval(() => {
    out.print(String(copy.total));
  }, REPORT_MS);
  try {
    throw new ExitError(await copy.run(), 1);
  } catch (error) {
    if (copy.revision > 0) {
      err.print(
        `Mirrored up to revision ${copy.revision}. To resume, pass --rev ${copy.revision + 1}.`,
      );
    }
    throw error;
  } finally {
    clearInterval(timer);
    destination.close();
  }
}
