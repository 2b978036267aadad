/**
 * The texts that the router itself answers with, or must tell apart. They are etcd's: clients match
 * on them. Everything else passes through unread.
 */
import { EtcdError } from '@conclave/wire';
export const Texts = {
  TIMED_OUT: EtcdError.TIMEOUT,
  CONNECTION_LOST: EtcdError.TIMEOUT_CONNECTION_LOST,
  NO_LEADER: EtcdError.NO_LEADER,
  TOO_MANY_REQUESTS: EtcdError.TOO_MANY_REQUESTS,
  NOT_FOR_LEARNER: EtcdError.NOT_FOR_LEARNER,
  NO_USER: EtcdError.USER_EMPTY,
  /** As a member says it of a watch. */
  BAD_TOKEN: `rpc error: code = Unauthenticated desc = ${EtcdError.BAD_TOKEN}`,
  DUPLICATE_ID: 'mvcc: duplicate watch ID provided on the WatchStream',
  FUTURE_REVISION: EtcdError.FUTURE_REVISION,
} as const;
