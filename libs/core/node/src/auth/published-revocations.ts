/**
 * Imports the revocation lists that the data of a Compose stack may have in a key (ADR 44). Otherwise, the
 * certificates that were revoked only there would become valid again. A member reads the key once per start.
 */
import { Status, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { callOnce, readSettingFile } from '@conclave/sockets';
import { KvService, RangeRequest, RangeResponse } from '@conclave/wire';
import type { AssembledNode, NodeAttachment } from '../node-features.js';

const RETRY_MS = 2_000;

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
  const importOnce = async (): Promise<void> => {
    const response = await new Promise<Uint8Array>((resolve, reject) => {
      callOnce(member.api, KvService.range.path, request, RETRY_MS, (code, message, body) =>
        code === Status.OK && body !== null ? resolve(body.slice()) : reject(new Error(message)),
      );
    });
    const [stored] = RangeResponse.decode(response).kvs;
    if (stored === undefined) return;
    const serials = await signedSerials(
      decodeUtf8(stored.value),
      readSettingFile(caFile).toString(),
    );
    revocations.add({ serials, users: [] });
  };
  const attempt = (): void =>
    void importOnce().catch((error: Error) => {
      telemetry.log('warn', 'cannot import revocations', { key, error: error.message });
      timer = setTimeout(attempt, RETRY_MS).unref();
    });
  return { serving: attempt, beginShutdown: () => clearTimeout(timer) };
}
