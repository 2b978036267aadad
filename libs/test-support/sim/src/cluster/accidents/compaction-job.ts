/**
 * A job that compacts to the current revision minus a constant, and takes "has been compacted" for success.
 * Checks I61: after either response, the history before that revision is deleted.
 */
import { EMPTY_METADATA, Status, type StatusCode, peerAt } from '@conclave/base';
import type { Member } from '@conclave/member';
import { CompactionRequest, EtcdError, KvService } from '@conclave/wire';
import type { Coverage } from '../../coverage.js';
import { failSafety } from '../../failure.js';

const RETAINED = 8;

export function compactHistory({ api, replica }: Member, coverage: Coverage): void {
  const { store } = replica.machine;
  const revision = store.revision - RETAINED;
  if (revision <= 0) return;
  const gap = store.gaps.isSkipped(revision) ? store.gaps.next(revision) : null;
  const body = CompactionRequest.encode({ revision, physical: false });
  const end = (code: StatusCode, message: string): void => {
    if (code !== Status.OK && message !== EtcdError.COMPACTED) return;
    if (gap !== null) coverage.count('compaction in a gap');
    if (store.compactRevision >= (gap?.after ?? revision)) return;
    failSafety(
      'I61',
      `a compaction to ${revision} leaves the history from ${store.compactRevision}`,
    );
  };
  const headers = {
    method: KvService.compact.path,
    metadata: EMPTY_METADATA,
    timeoutMs: null,
    peer: peerAt('job'),
  };
  const call = api.open({ headers, send: () => true, end, pauseInput() {}, resumeInput() {} });
  call.message(body);
  call.halfClosed();
}
