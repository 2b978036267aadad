/** Reads and validates the flags of automatic joining. */
import type { NodeFlags } from './flag-table.js';

export interface AutoJoinConfig {
  /** Members with different tokens do not join each other. Empty with a discovery token. */
  readonly token: string;
  readonly rejoinsAfterRemoval: boolean;
}

/** Returns null without `--auto-join`. */
export function readAutoJoin(read: NodeFlags, errors: string[]): AutoJoinConfig | null {
  const rejoinsAfterRemoval = read.bool('rejoin-after-removal');
  if (!read.bool('auto-join')) {
    if (rejoinsAfterRemoval) errors.push('--rejoin-after-removal requires --auto-join');
    return null;
  }
  if (hasTlsListener(read.urls('listen-peer-urls')) && read.text('peer-trusted-ca-file') === '') {
    errors.push(
      '--auto-join with peer TLS requires --peer-trusted-ca-file, because the peer certificate ' +
        'authorizes membership changes',
    );
  }
  const usesDiscovery = read.text('discovery') !== '' || read.text('discovery-token') !== '';
  return { token: usesDiscovery ? '' : read.text('initial-cluster-token'), rejoinsAfterRemoval };
}

export function hasTlsListener(urls: readonly string[]): boolean {
  return urls.some((url) => /^(https|unixs):/i.test(url));
}
