import type { DurableLog } from '@conclave/log';
import {
  EntryType,
  MemberUpdate,
  RequestField,
  RequestHeader,
  encodeInternalRaftRequest,
} from '@conclave/wire';

/**
 * Commits new peer URLs for the only voter. A copy that kept the URLs of the original would send its
 * gateways and new members there.
 */
export function moveMember(
  { log, memberId }: { readonly log: DurableLog; readonly memberId: bigint },
  peerURLs: readonly string[],
  done: (failure: Error | null) => void,
): void {
  const body = MemberUpdate.encode({ memberID: memberId, peerUrls: [...peerURLs] });
  const header = RequestHeader.create({ username: 'root' });
  const data = encodeInternalRaftRequest(header, RequestField.MEMBER_UPDATE, body);
  const entry = {
    term: log.hardState.term,
    index: log.lastIndex + 1,
    type: EntryType.NORMAL,
    data,
  };
  log.append(
    { hardState: { ...log.hardState, commit: entry.index }, entries: [entry] },
    (failure) => done(failure && new Error(`cannot write the WAL: ${failure.message}`)),
  );
}
