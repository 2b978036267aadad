/**
 * Watches one resource with previous values, as the watch cache of kube-apiserver does. If the stream
 * fails, the watch resumes after the last event that it received.
 */
import { newCall } from '../client/connection.cjs';
import { bytesField, numberField } from '../workload.cjs';
import { Channel } from './channel.js';
import type { ObjectVersion } from './requests.js';
import { type Resource, WRITE_ID_BYTES, indexOfKey } from './resources.js';
import { CAPTURE_BYTES_MAX, type FieldVisitor, NESTED, Skimmer } from './skimmer.js';

type KeyRange = Pick<Resource, 'prefix' | 'rangeEnd'>;

const RESUME_MS = 100;
const WatchPath = {
  CREATED: 3,
  COMPACT_REVISION: 5,
  EVENT: 11,
  KV: 11_02,
  KEY: 11_02_01,
  MOD_REVISION: 11_02_03,
  VALUE: 11_02_05,
} as const;
const REVISIONS_ONLY = new Map<number, number>([
  [WatchPath.EVENT, NESTED],
  [WatchPath.KV, NESTED],
]);
const WITH_OBJECTS = new Map<number, number>([
  ...REVISIONS_ONLY,
  [WatchPath.KEY, CAPTURE_BYTES_MAX],
  [WatchPath.VALUE, WRITE_ID_BYTES],
]);

export class Watcher implements FieldVisitor {
  events = 0;
  isCreated = false;
  /** The revision of the last event, or the revision after which the watch started. */
  revision: number;
  /** If not 0, the server canceled the watch because it had compacted this revision. */
  compactRevision = 0;
  readonly #channel: Channel;
  readonly #resource: KeyRange;
  readonly #visit: ((event: ObjectVersion) => void) | null;
  readonly #event = { index: -1, revision: 0, writeId: 0 };
  #timer: NodeJS.Timeout | undefined;

  /** `visit` borrows each event. */
  constructor(
    port: number,
    resource: KeyRange,
    afterRevision: number,
    visit: ((event: ObjectVersion) => void) | null,
  ) {
    this.#channel = new Channel(port);
    this.#resource = resource;
    this.revision = afterRevision;
    this.#visit = visit;
    this.#open();
  }

  close(): void {
    this.#channel.close();
    clearTimeout(this.#timer);
  }

  number(path: number, value: number): void {
    if (path === WatchPath.MOD_REVISION) this.#event.revision = value;
    else if (path === WatchPath.CREATED) this.isCreated = true;
    else if (path === WatchPath.COMPACT_REVISION) this.compactRevision = value;
  }

  bytes(path: number, bytes: Buffer, length: number): void {
    if (path === WatchPath.KEY) this.#event.index = indexOfKey(bytes, length);
    else this.#event.writeId = bytes.readUIntBE(0, WRITE_ID_BYTES);
  }

  end(path: number): void {
    if (path !== WatchPath.EVENT) return;
    this.events++;
    this.revision = this.#event.revision;
    this.#visit?.(this.#event);
  }

  #open(): void {
    const retry = (): void => void (this.#timer = setTimeout(() => this.#open(), RESUME_MS));
    if (!this.#channel.isReady) return retry();
    const call = newCall();
    call.sink = new Skimmer(this.#visit === null ? REVISIONS_ONLY : WITH_OBJECTS, this);
    call.settle = retry;
    const create = Buffer.concat([
      bytesField(1, this.#resource.prefix),
      bytesField(2, this.#resource.rangeEnd),
      numberField(3, this.revision + 1),
      numberField(6, 1),
    ]);
    this.#channel.send(call, '/etcdserverpb.Watch/Watch', bytesField(1, create));
  }
}
