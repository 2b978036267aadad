import type { DataDirectory, Engine, EngineReader, Probe } from '@conclave/base';
import {
  type ReadSnapshotHeader,
  type RowSource,
  SnapshotFormat,
  type SnapshotHeader,
} from '../types.js';
import { BLOCK_OVERHEAD_BYTES, FileManifest, scanFileRows } from './file-rows.js';

/** A member's state at one index, in the form in which it is sent. */
export interface CapturedState {
  readonly format: SnapshotFormat;
  readonly head: SnapshotHeader;
  readonly rows: RowSource;
  readonly chunkBytes: number;
}

export interface CaptureOptions {
  /** The size of a chunk of rows. At most 1 MiB. */
  readonly chunkBytes: number;
  /** The file data in one chunk. With `BLOCK_OVERHEAD_BYTES`, at most 1 MiB. */
  readonly fileBlockBytes: number;
}

export interface CapturePorts {
  readonly directory: Pick<DataDirectory, 'checkpoint'>;
  /** The member's current engine. Installing a snapshot replaces it. */
  engine(): Engine;
  /** Returns a view of the rows that every build can load. All rows are sent through it. */
  portableRows(reader: EngineReader): EngineReader;
  readonly readHead: ReadSnapshotHeader;
  readonly probe: Probe;
}

/** Receives the state, whose rows the caller must release, or an error message. */
export type CaptureDone = (state: CapturedState | string) => void;

const NO_METADATA = 'the state has no metadata';

/** Captures files if the receiver supports them and a checkpoint can be created, or else rows. */
export function captureState(
  acceptsFiles: boolean,
  options: CaptureOptions,
  ports: CapturePorts,
  done: CaptureDone,
): void {
  const engine = ports.engine();
  if (!acceptsFiles) return captureRows(engine, options, ports, done);
  captureFiles(engine, options, ports, (state) => {
    if (typeof state !== 'string') return done(state);
    ports.probe.log('warn', 'cannot create a checkpoint; sending rows instead', { error: state });
    captureRows(engine, options, ports, done);
  });
}

function captureRows(
  engine: Engine,
  { chunkBytes }: CaptureOptions,
  ports: CapturePorts,
  done: CaptureDone,
): void {
  const snapshot = engine.snapshot();
  ports.readHead(snapshot, (failure, head) => {
    if (head === null) {
      snapshot.release();
      return done(failure ?? NO_METADATA);
    }
    const view = ports.portableRows(snapshot);
    const rows = { scan: view.scan.bind(view), release: () => snapshot.release() };
    done({ format: SnapshotFormat.ROWS, head, rows, chunkBytes });
  });
}

function captureFiles(
  engine: Engine,
  { fileBlockBytes }: CaptureOptions,
  ports: CapturePorts,
  done: CaptureDone,
): void {
  let head: SnapshotHeader | string = NO_METADATA;
  const inspect = (reader: EngineReader, inspected: () => void): void =>
    ports.readHead(reader, (failure, found) => {
      head = found ?? failure ?? NO_METADATA;
      inspected();
    });
  ports.directory.checkpoint(engine, inspect, (failure, checkpoint) => {
    if (checkpoint === null) return done(`${failure?.code}: ${failure?.message}`);
    if (typeof head === 'string') {
      checkpoint.release();
      return done(head);
    }
    const manifest = new FileManifest(checkpoint.files, fileBlockBytes);
    const rows = { scan: scanFileRows(manifest, checkpoint), release: () => checkpoint.release() };
    const chunkBytes = fileBlockBytes + BLOCK_OVERHEAD_BYTES;
    done({ format: SnapshotFormat.FILES, head, rows, chunkBytes });
  });
}
