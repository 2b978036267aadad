/** `get --decode`: prints Kubernetes objects as YAML, and other values unchanged. */
import { encodeUtf8 } from '@conclave/base';
import { type ViewOptions, readableValue } from '@conclave/diff-export';
import { RangeResponse } from '@conclave/wire';
import type { EtcdctlContext } from '../subcommand/etcdctl-command.js';

export async function printDecoded(
  response: RangeResponse,
  { valuesOnly, showSecrets }: ViewOptions & { readonly valuesOnly: boolean },
  { printer, out }: EtcdctlContext,
): Promise<void> {
  // Without keys between them, the objects form one YAML stream.
  const separator = valuesOnly && response.kvs.length > 1 ? '---\n' : '';
  for (const kv of response.kvs) {
    const text = await readableValue(kv.value, { showSecrets });
    const value = text === null ? kv.value : encodeUtf8(separator + text.replace(/\n$/, ''));
    printer.show(RangeResponse, { ...response, kvs: [{ ...kv, value }] }, { valuesOnly });
    if (out.gone) return;
  }
}
