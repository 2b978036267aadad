/** An etcd's database, locked so that no etcd writes to it meanwhile. */
import { EtcdDatabase } from '@conclave/storage';
import { lockShared } from './file-lock.js';

/** Throws an Error for the operator. */
export function openDatabase(file: string): EtcdDatabase {
  return EtcdDatabase.open(file, lockShared);
}
