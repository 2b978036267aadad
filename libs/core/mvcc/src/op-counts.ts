import type { Probe } from '@conclave/base';

/**
 * Operation counters since the last `flush`, reported with each batch under etcd's metric names.
 * Every put, delete and range counts, including those in transactions. A write with more than one
 * operation also counts as a transaction.
 */
export class OpCounts {
  puts = 0;
  deletes = 0;
  ranges = 0;
  txns = 0;
  /** Versions that compaction removed. */
  compacted = 0;
  /** Total bytes put. `flush` does not reset it. */
  putBytes = 0;
  #reportedBytes = 0;

  flush(probe: Probe): void {
    if (this.puts > 0) probe.count('etcd_mvcc_put_total', this.puts);
    if (this.deletes > 0) probe.count('etcd_mvcc_delete_total', this.deletes);
    if (this.ranges > 0) probe.count('etcd_mvcc_range_total', this.ranges);
    if (this.txns > 0) probe.count('etcd_mvcc_txn_total', this.txns);
    if (this.compacted > 0) {
      probe.count('etcd_debugging_mvcc_db_compaction_keys_total', this.compacted);
    }
    if (this.putBytes !== this.#reportedBytes) {
      this.#reportedBytes = this.putBytes;
      probe.gauge('etcd_debugging_mvcc_total_put_size_in_bytes', this.putBytes);
    }
    this.puts = 0;
    this.deletes = 0;
    this.ranges = 0;
    this.txns = 0;
    this.compacted = 0;
  }
}
