/**
 * Maintenance/Downgrade: validates requests as etcd 3.6 does, but never starts a downgrade.
 *
 * A target that etcd would accept is rejected too, because success would promise that an older
 * version can read this data. Compatibility depends only on the feature number, which never
 * decreases (docs/internals/adr/0007). As in etcd 3.6, cancelling succeeds when no downgrade is in
 * progress.
 */
import { DowngradeAction, DowngradeRequest, DowngradeResponse } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { ApiErrorCode } from '../error-table.js';
import type { UnaryCall } from '../call/unary-call.js';

export function downgrade(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { action, version } = DowngradeRequest.decode(body);
  const error = validate(action, version);
  if (error !== null) return call.fail(error);
  api.linearizable(call, () => {
    const { clusterVersion } = api.replica.machine;
    if (clusterVersion === '') return call.fail('cluster-version-not-found');
    if (action !== DowngradeAction.CANCEL) return call.fail('downgrade-target');
    const [major, minor] = clusterVersion.split('.');
    const response = DowngradeResponse.create({ version: `${major}.${minor}` });
    api.reply(call, DowngradeResponse.encode(response));
  });
}

/** Validates the action and the version format. */
function validate(action: DowngradeAction, version: string): ApiErrorCode | null {
  switch (action) {
    case DowngradeAction.VALIDATE:
    case DowngradeAction.ENABLE:
      return /^\d+\.\d+(\.\d+)?$/.test(version) ? null : 'downgrade-format';
    case DowngradeAction.CANCEL:
      return null;
    default:
      return 'unknown-method';
  }
}
