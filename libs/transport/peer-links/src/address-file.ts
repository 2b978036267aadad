/**
 * Retains the peers' addresses across restarts, in `member/peers/addresses`. The last member of a
 * rolling restart needs them, because the DNS records of all its peers may still be stale.
 *
 * The file is only a cache. A member starts and runs even if it cannot be read or written.
 */
import { type BlobStore, type Probe, decodeUtf8, encodeUtf8 } from '@conclave/base';
import type { PeerAddresses } from './peer-addresses.js';

const FILE = 'addresses';

/** Loads the file, and saves it after every change. */
export function persistAddresses(addresses: PeerAddresses, store: BlobStore, probe: Probe): void {
  const warn = (error: string): void =>
    probe.log('warn', 'cannot access the cache of peer addresses', { error });
  try {
    addresses.learn(decodeUtf8(store.readSync(FILE) ?? new Uint8Array()));
  } catch (error) {
    warn((error as Error).message);
  }
  let saved = addresses.encodeAll();
  let isWriting = false;
  const save = (): void => {
    const text = addresses.encodeAll();
    if (isWriting || text === saved) return;
    isWriting = true;
    saved = text;
    store.replace(FILE, encodeUtf8(text), (failure) => {
      isWriting = false;
      if (failure !== null) warn(failure.message);
      save();
    });
  };
  addresses.subscribe(save);
}
