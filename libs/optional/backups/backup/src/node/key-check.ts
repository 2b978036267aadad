/**
 * Checks that `--backup-key-file` opens the continuous backup. Every member does this, in the background,
 * because a member keeps the key of its start in memory, and a follower reads few objects. A file that
 * was overwritten would otherwise be noticed only by a restore.
 */
import { stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import {
  ARCHIVE_MARKER,
  TIMELINES_PREFIX,
  parseAll,
  parseTimeline,
  segmentsFrom,
  timelinePrefix,
} from '@conclave/archive';
import type { Index, Probe } from '@conclave/base';
import type { SealedStore } from '../sealed-store.js';
import { type BackupKey, readBackupKey } from '../store/index.js';

const FILE_POLL_MS = 1_000;
/** Another member may start to encrypt with a key that this one lacks. */
const REPEAT_MS = 600_000;
const RETRY_MS_MAX = 30_000;
const LISTED_MAX = 1_000;
const GAUGE = 'conclave_archive_key_mismatch';
const ADVICE =
  'copy the correct key file from another member or from your own copy; no restart is needed. If the ' +
  'key is lost, run `conclavectl snapshot save`, then restart every member with an unused --backup-url';

export interface KeyCheckPorts {
  readonly store: SealedStore;
  readonly probe: Probe;
  appliedIndex(): Index;
}

export class KeyCheck {
  /** Empty if the member has no key. */
  readonly #file: string;
  readonly #ports: KeyCheckPorts;
  #key: BackupKey | null;
  /** Identifies the contents of the file at the last read. */
  #version = '';
  /** The problems that were found in the file itself, and in the store. */
  #fileProblem: string | null = null;
  #storeProblem: string | null = null;
  #reported: string | null = null;
  #dueMs = 0;
  #retryMs = FILE_POLL_MS;
  #isReading = false;

  constructor(file: string, ports: KeyCheckPorts) {
    this.#file = file;
    this.#ports = ports;
    this.#key = ports.store.key;
    ports.probe.gauge(GAUGE, 0);
  }

  /** A store that does not respond must not delay the check of the file. */
  async follow(stopped: AbortSignal): Promise<void> {
    while (!stopped.aborted) {
      await this.checkFile();
      void this.checkStore(performance.now());
      await pause(FILE_POLL_MS, undefined, { ref: false });
    }
  }

  async checkFile(): Promise<void> {
    if (this.#file === '') return;
    const info = await stat(this.#file).catch(() => null);
    // A pipe can be read only once.
    if (info?.isFile() === false && !info.isDirectory()) return;
    const version = info === null ? 'missing' : `${info.ino} ${info.size} ${info.ctimeMs}`;
    if (version === this.#version) return;
    this.#version = version;
    this.#dueMs = 0;
    this.#retryMs = FILE_POLL_MS;
    try {
      this.#key = readBackupKey(this.#file);
      const inUse = this.#ports.store.key?.[0];
      const hasKey = this.#key.some(({ id }) => inUse?.id.equals(id));
      this.#fileProblem = hasKey ? null : 'the file lacks the key with which this member encrypts';
    } catch (error) {
      this.#key = null;
      this.#fileProblem = (error as Error).message;
    }
    this.#report();
  }

  /** Does nothing unless a check is due. */
  async checkStore(nowMs: number): Promise<void> {
    const isUnreadable = this.#file !== '' && this.#key === null;
    if (this.#isReading || nowMs < this.#dueMs || isUnreadable) return;
    this.#isReading = true;
    const version = this.#version;
    // The uploader reports a failure of the store.
    const isSettled = await this.#compare(version).catch(() => false);
    this.#isReading = false;
    if (version !== this.#version) return;
    this.#dueMs = nowMs + (isSettled ? REPEAT_MS : this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
    this.#report();
  }

  /** Returns true if the archive exists and the file opens it. */
  async #compare(version: string): Promise<boolean> {
    const { store, probe } = this.#ports;
    const key = this.#key;
    const names = await this.#sample();
    const problem = await store.keyProblem(names, key);
    const isCorrect = problem === null && names.length > 0;
    // A key that works stays in use, because the members must change keys in the steps of a rotation.
    const replaces = isCorrect && key !== store.key && (await store.keyProblem(names)) !== null;
    if (version !== this.#version) return false;
    this.#storeProblem = problem;
    if (!replaces) return isCorrect;
    store.key = key;
    this.#fileProblem = null;
    probe.log('info', 'reloaded the backup key file', { file: this.#file });
    return true;
  }

  /** Returns old and new objects that exist, because they have different keys during a rotation. */
  async #sample(): Promise<string[]> {
    const { store } = this.#ports;
    const marker = (await store.names(ARCHIVE_MARKER, '', 1)).filter((n) => n === ARCHIVE_MARKER);
    const records = await store.names(TIMELINES_PREFIX, '', LISTED_MAX);
    const timeline = parseAll(records, parseTimeline).at(-1);
    if (timeline === undefined) return marker;
    const full = await store.names(timelinePrefix(timeline, 'full'), '', LISTED_MAX);
    const recent = segmentsFrom(timeline, Math.max(0, this.#ports.appliedIndex() - LISTED_MAX / 2));
    const segments = await store.names(timelinePrefix(timeline, 'changes'), recent, LISTED_MAX);
    const ends = [...full.slice(0, 1), ...full.slice(1).slice(-1), ...segments.slice(-1)];
    return [...marker, timeline.name, ...ends];
  }

  #report(): void {
    const { probe } = this.#ports;
    const error = this.#fileProblem ?? this.#storeProblem;
    if (error === this.#reported) return;
    this.#reported = error;
    probe.gauge(GAUGE, error === null ? 0 : 1);
    const file = this.#file;
    if (error === null) return probe.log('info', 'the key file opens the backup again', { file });
    const advice = file === '' ? 'restart the member with --backup-key-file' : ADVICE;
    probe.log('error', 'the key file cannot open the backup', { file, error, advice });
  }
}
