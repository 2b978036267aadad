/**
 * Converts responses of the JSON gateway for a comparison with etcd 3.7. Conclave keeps the format of etcd
 * 3.5, and docs/reference/differences-from-etcd.md declares each difference that is removed here.
 */
import { comparable } from '../clients/json-client.js';

type Fields = Record<string, unknown>;

function convert(response: Fields): Fields {
  const { error, code, message } = response;
  if (typeof error === 'object') {
    // Since 3.6, the last line of a failed stream has only `code` and `message`.
    const status = error as Fields;
    return { error: { code: status['code'] ?? status['grpc_code'], message: status['message'] } };
  }
  // Since 3.6, an error has no `error` field.
  return code === undefined ? response : { code, message };
}

/** Converts errors, and removes IDs and the spaces that etcd adds at random since 3.6. */
export function inNewestFormat(body: string): string {
  if (!body.startsWith('{')) return body;
  const lines = body.trim().split('\n');
  return comparable(lines.map((line) => JSON.stringify(convert(JSON.parse(line)))).join('\n'));
}
