/** `get --decode`: prints Kubernetes objects as YAML, and other values unchanged. */
import { concatBytes, encodeUtf8 } from '@conclave/base';
import { type ViewOptions, readableValue } from '@conclave/diff-export';
import { RangeResponse } from '@conclave/wire';
import type { EtcdctlContext } from '../../shared/subcommand/etcdctl-command.js';

export async function printDecoded(
  response: RangeResponse,
  { valuesOnly, showSecrets }: ViewOptions & { readonly valuesOnly: boolean },
  { printer, out }: EtcdctlContext,
): Promise<void> {
  // Without keys between them, the objects form one YAML stream.
  const separator = encodeUtf8(valuesOnly && response.kvs.length > 1 ? '---\n' : '');
  for (const kv of response.kvs) {
    const text = await readableValue(kv.value, { showSecrets });
    const content = text === null ? kv.value : encodeUtf8(text.replace(/\n$/, ''));
    const value = concatBytes([separator, content]);
    printer.show(RangeResponse, { ...response, kvs: [{ ...kv, value }] }, { valuesOnly });
    if (out.gone) return;
  }
}
