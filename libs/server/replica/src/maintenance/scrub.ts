import { type Probe, hexId } from '@conclave/base';
import type { ScrubSlice, VersionPosition } from '@conclave/mvcc';
import { type AlarmReplica, hasCorruptAlarm, proposeCorruptAlarm } from './corrupt-alarm.js';

/** The first pass starts at most this long after startup, so that restarts cannot postpone it. */
const FIRST_PASS_MS = 10 * 60_000;
/** A slice has up to 512 KiB or 1,000 versions, so this limits a pass to 4 MiB/s. */
const SLICE_INTERVAL_MS = 125;
const ALARM_RETRY_MS = 1_000;

export interface ScrubPorts {
  readonly replica: AlarmReplica;
  readonly probe: Probe;
}

interface Pass {
  readonly startMs: number;
  next: VersionPosition | null;
  versions: number;
  damaged: number;
}

/**
 * Periodically verifies all of this member's stored values, at a low rate. If one is missing or
 * altered, it raises the CORRUPT alarm for this member. Corruption that RocksDB's own checksums
 * detect stops the member, as it does on any read.
 */
export class Scrub {
  readonly #intervalMs: number;
  readonly #ports: ScrubPorts;
  #pass: Pass | null = null;
  #isReading = false;
  #dueMs: number;
  /** When to propose the alarm, or null if none is pending. */
  #alarmMs: number | null = null;

  /** `intervalMs` is the time between the starts of two passes. 0 disables the scrub. */
  constructor(intervalMs: number, ports: ScrubPorts, nowMs: number) {
    this.#intervalMs = intervalMs;
    this.#ports = ports;
    this.#dueMs = nowMs + Math.min(intervalMs, FIRST_PASS_MS);
  }

  /** Call this frequently. */
  poll(nowMs: number): void {
    this.#raiseAlarm(nowMs);
    if (this.#intervalMs === 0 || this.#isReading || nowMs < this.#dueMs) return;
    const pass = (this.#pass ??= { startMs: nowMs, next: null, versions: 0, damaged: 0 });
    this.#isReading = true;
    this.#dueMs = nowMs + SLICE_INTERVAL_MS;
    this.#ports.replica.machine.store.scrub(pass.next, (slice) => {
      this.#isReading = false;
      if (slice === null) this.#pass = null;
      else this.#verified(pass, slice, nowMs);
    });
  }

  #verified(pass: Pass, { next, versions, bytes, damaged }: ScrubSlice, nowMs: number): void {
    const { probe, replica } = this.#ports;
    probe.count('conclave_scrub_bytes_total', bytes);
    const first = damaged[0];
    if (first !== undefined && pass.damaged === 0) {
      this.#alarmMs = nowMs;
      probe.log('error', 'scrub found a missing or altered value', {
        'local-member-id': hexId(replica.memberId),
        revision: first.main,
        advice:
          'remove this member, add it again with an empty data directory, then run `conclavectl alarm disarm`',
      });
    }
    pass.next = next;
    pass.versions += versions;
    pass.damaged += damaged.length;
    if (next !== null) return;
    this.#pass = null;
    this.#dueMs = Math.max(this.#dueMs, pass.startMs + this.#intervalMs);
    probe.count('conclave_scrub_passes_total', 1);
    probe.log('info', 'finished scrub', {
      versions: pass.versions,
      damaged: pass.damaged,
      took: `${(nowMs - pass.startMs).toFixed(3)}ms`,
    });
  }

  /** Proposes the alarm until it is active, because a proposal can be lost. */
  #raiseAlarm(nowMs: number): void {
    if (this.#alarmMs === null) return;
    const { replica } = this.#ports;
    if (hasCorruptAlarm(replica, replica.memberId)) this.#alarmMs = null;
    else if (nowMs >= this.#alarmMs) {
      this.#alarmMs = nowMs + ALARM_RETRY_MS;
      proposeCorruptAlarm(replica, replica.memberId);
    }
  }
}
