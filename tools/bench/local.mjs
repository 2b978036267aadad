// Starts the two systems of a local comparison: Conclave, and either etcd or another build of
// Conclave (`--against`). Both keep running, but only one is under load at a time.
import fs from 'node:fs';
import http from 'node:http';
import os from 'node:os';
import path from 'node:path';
import { Fleet, bundle, freePorts } from './fleet.mjs';

const TMPFS_MAGIC = 0x0102_1994;

const words = (text) => text.split(/\s+/).filter((word) => word !== '');

export function startPair(options, log) {
  return new SystemPair(options, new Fleet(newDirectory(options, log), options));
}

/** Creates the data directory of a run under `--dir`, and warns if it is not on a disk. */
export function newDirectory(options, log) {
  const directory = fs.mkdtempSync(path.join(options.dir || os.tmpdir(), 'conclave-bench-'));
  if (fs.statfsSync(directory).type === TMPFS_MAGIC) {
    log(`warning: ${directory} is in memory, so nothing is synced to a disk; give a --dir`);
  }
  return directory;
}

class SystemPair {
  ours = null;
  etcd = null;
  #options;
  #fleet;
  /** An OTLP collector that discards its input, or null if tracing is off. */
  #sink = null;

  constructor(options, fleet) {
    this.#options = options;
    this.#fleet = fleet;
  }

  get directory() {
    return this.#fleet.directory;
  }

  get tls() {
    return this.#fleet.tls;
  }

  async ready() {
    const { members, gateways, nodeFlags, etcdFlags, against, peer } = this.#options;
    const env = await this.#telemetry();
    const ports = await freePorts(4 * members + gateways);
    const flags = words(nodeFlags);
    const node = { letter: 'c', command: bundle('node'), flags, env };
    const other =
      against === ''
        ? { command: [peer || 'etcd'], flags: ['--log-level', 'error', ...words(etcdFlags)] }
        : { command: [process.execPath, path.resolve(against)], flags };
    const ours = this.#fleet.cluster(node, members, ports);
    this.etcd = this.#fleet.cluster({ letter: 'e', ...other }, members, ports);
    await this.#fleet.healthy();
    this.#fleet.gateways(ours, gateways, ports, env);
    await this.#fleet.healthy();
    this.ours = ours;
  }

  /** Restarts every process with its existing data. */
  restart() {
    return this.#fleet.restart();
  }

  /** Stops the processes and removes their data. */
  async stop() {
    await this.#fleet.stop();
    this.#sink?.closeAllConnections();
    this.#sink?.close();
  }

  /**
   * Starts the collector if `--trace-ratio` is set, and returns the variables that enable export.
   */
  async #telemetry() {
    const { traceRatio } = this.#options;
    if (traceRatio === null) return {};
    const sink = http.createServer((request, response) => {
      request.resume();
      request.on('end', () => response.setHeader('Content-Type', 'application/json').end('{}'));
    });
    this.#sink = sink;
    await new Promise((resolve) => sink.listen(0, '127.0.0.1', resolve));
    return {
      OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${sink.address().port}`,
      OTEL_TRACES_SAMPLER: 'parentbased_traceidratio',
      OTEL_TRACES_SAMPLER_ARG: String(traceRatio),
    };
  }
}
