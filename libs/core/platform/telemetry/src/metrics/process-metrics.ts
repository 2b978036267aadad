/**
 * Process metrics, collected on demand. They come from Node and from /proc. Without /proc, those
 * values are 0.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';

import type { MetricRegistry } from './registry.js';

function readText(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

function limitOf(limits: string, name: string): number {
  for (const line of limits.split('\n')) {
    if (!line.startsWith(name)) continue;
    const soft = line.slice(name.length).trim().split(/\s+/)[0] ?? '';
    return soft === 'unlimited' ? 2 ** 64 : Number(soft) || 0;
  }
  return 0;
}

function openFiles(): number {
  try {
    // Since Linux 6.2, the size is the count. A listing includes the descriptor that reads it.
    return statSync('/proc/self/fd').size || readdirSync('/proc/self/fd').length - 1;
  } catch {
    return 0;
  }
}

/**
 * Parses the IP byte counters from /proc/self/net/netstat, which has a line of names followed by a
 * line of values. As in Prometheus's own clients, they cover the whole network namespace.
 */
export function networkBytes(netstat: string): { received: number; sent: number } {
  const [names = [], values = []] = netstat
    .split('\n')
    .filter((line) => line.startsWith('IpExt:'))
    .map((line) => line.split(' '));
  const of = (name: string): number => Number(values[names.indexOf(name)] ?? 0);
  return { received: of('InOctets'), sent: of('OutOctets') };
}

/** The limit on file descriptors (0 if it is unknown), and the number that are open. */
export const PROCESS_FILES = Object.freeze({
  get max(): number {
    return limitOf(readText('/proc/self/limits'), 'Max open files');
  },
  open: openFiles,
});

/** Reads the constant values once. `collect` reads the rest at each scrape. */
export class ProcessMetrics {
  readonly #registry: MetricRegistry;
  readonly #startSeconds: number;
  readonly #filesMax: number;
  readonly #memoryMax: number;

  constructor(registry: MetricRegistry, nodeVersion: string) {
    this.#registry = registry;
    this.#startSeconds = Date.now() / 1000 - process.uptime();
    this.#filesMax = PROCESS_FILES.max;
    this.#memoryMax = limitOf(readText('/proc/self/limits'), 'Max address space');
    registry.series('go_info', { version: nodeVersion })?.set(1);
  }

  #set(name: string, value: number): void {
    this.#registry.series(name, undefined)?.set(value);
  }

  collect(): void {
    const cpu = process.cpuUsage();
    const memory = process.memoryUsage();
    const stat = readText('/proc/self/stat');
    // Skip the command name, which may contain spaces. `fields[0]` is field 3 of proc(5).
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const files = openFiles();
    this.#set('process_cpu_seconds_total', (cpu.user + cpu.system) / 1e6);
    this.#set('process_resident_memory_bytes', memory.rss);
    this.#set('process_virtual_memory_bytes', Number(fields[20] ?? 0));
    this.#set('process_virtual_memory_max_bytes', this.#memoryMax);
    const network = networkBytes(readText('/proc/self/net/netstat'));
    this.#set('process_network_receive_bytes_total', network.received);
    this.#set('process_network_transmit_bytes_total', network.sent);
    this.#set('process_open_fds', files);
    this.#set('process_max_fds', this.#filesMax);
    this.#set('os_fd_used', files);
    this.#set('os_fd_limit', this.#filesMax);
    this.#set('process_start_time_seconds', Math.round(this.#startSeconds * 100) / 100);
    this.#set('go_threads', Number(fields[17] ?? 0));
    this.#set('go_memstats_alloc_bytes', memory.heapUsed + memory.external);
    this.#set('go_memstats_heap_alloc_bytes', memory.heapUsed);
    this.#set('go_memstats_heap_sys_bytes', memory.heapTotal);
    this.#set('go_memstats_sys_bytes', memory.rss);
  }
}
