/**
 * Imports the revocation lists that the Compose hosts of release 0.5.0 publish in a key. That key is in use
 * until the upgrade is finalized. After that, a member reads it only at its start (ADR 44).
 */
import { readFileSync } from 'node:fs';
import { Status, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { callOnce } from '@conclave/sockets';
import { Feature } from '@conclave/statemachine';
import { KvService, RangeRequest, RangeResponse } from '@conclave/wire';
import type { AssembledNode, NodeAttachment } from '../node-features.js';

const INTERVAL_MS = 2_000;

/** `signedSerials` must ignore lists that no CA has signed, because other users may write the key. */
export function importPublishedRevocations(
  { config, member, revocations, telemetry }: AssembledNode,
  key: string,
  signedSerials: (lists: string, cas: string) => Promise<string[]>,
): NodeAttachment {
  const caFile = config.clientTls?.trustedCaFile;
  if (process.env['CONCLAVECTL_DEPLOYMENT'] !== 'compose' || !caFile) return {};
  const request = RangeRequest.encode(
    RangeRequest.create({ key: encodeUtf8(key), serializable: true }),
  );
  let timer: NodeJS.Timeout | undefined;
  let [importedRevision, isBusy] = [0, false];
  const importOnce = async (): Promise<void> => {
    const isLast = member.replica.machine.feature >= Feature.REVOCATIONS;
    const response = await new Promise<Uint8Array>((resolve, reject) => {
      callOnce(member.api, KvService.range.path, request, INTERVAL_MS, (code, message, body) =>
        code === Status.OK && body !== null ? resolve(body.slice()) : reject(new Error(message)),
      );
    });
    const [stored] = RangeResponse.decode(response).kvs;
    if (stored !== undefined && stored.modRevision !== importedRevision) {
      const serials = await signedSerials(decodeUtf8(stored.value), readFileSync(caFile, 'utf8'));
      revocations.add({ serials, users: [] });
      importedRevision = stored.modRevision;
    }
    if (isLast) clearInterval(timer);
  };
  const poll = (): void => {
    if (isBusy) return;
    isBusy = true;
    void importOnce()
      .catch((error: Error) =>
        telemetry.log('warn', 'cannot import revocations', { key, error: error.message }),
      )
      .finally(() => (isBusy = false));
  };
  return {
    serving() {
      timer = setInterval(poll, INTERVAL_MS).unref();
      poll();
    },
    beginShutdown: () => clearInterval(timer),
  };
}
