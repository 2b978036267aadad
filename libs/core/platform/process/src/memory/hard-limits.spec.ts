import { linuxOnly } from '@conclave/testkit/prerequisites';
import { type LimitSources, hardLimits, startupLimits } from './hard-limits.js';

const MIB = 2 ** 20;

function sourcesOf(constrained: number, heap: number, nodeOptions = '', files = {}): LimitSources {
  return {
    constrainedBytes: constrained * MIB,
    machineBytes: 16_384 * MIB,
    heapSizeLimit: heap * MIB,
    nodeOptions,
    read: (path) => (files as Record<string, string>)[path] ?? '',
  };
}

const v2 = (high: string, max: string): object => ({
  '/proc/self/cgroup': '0::/system.slice/a.service\n',
  '/sys/fs/cgroup/system.slice/a.service/memory.high': `${high}\n`,
  '/sys/fs/cgroup/system.slice/a.service/memory.max': `${max}\n`,
});
const V1_CONTAINER = {
  '/proc/self/cgroup': '5:cpu,cpuacct:/docker/a\n4:memory:/docker/a\n0::/\n',
  '/sys/fs/cgroup/memory/memory.soft_limit_in_bytes': `${256 * MIB}\n`,
  '/sys/fs/cgroup/memory/memory.limit_in_bytes': `${2_048 * MIB}\n`,
};

const slice = (file: string, mib: number): object => ({
  [`/sys/fs/cgroup/system.slice/${file}`]: `${mib * MIB}\n`,
});
const V1_HOST = {
  '/proc/self/cgroup': '4:memory:/a/b\n',
  '/sys/fs/cgroup/memory/a/b/memory.limit_in_bytes': '9223372036854771712\n',
  '/sys/fs/cgroup/memory/a/memory.limit_in_bytes': `${300 * MIB}\n`,
};
const V1_HIDDEN_PARENT = {
  ...V1_CONTAINER,
  '/sys/fs/cgroup/memory/memory.stat': `rss 1\nhierarchical_memory_limit ${400 * MIB}\n`,
};
const NONE = 16_384;

// The second column is what Node.js reports. The last is the limit at which a member refuses to start.
linuxOnly(test).each([
  ['memory.max', 256, v2('max', `${256 * MIB}`), 256, 256],
  ['memory.high below memory.max', 256, v2(`${256 * MIB}`, `${1_024 * MIB}`), 256, 1_024],
  ['only memory.high', 256, v2(`${256 * MIB}`, 'max'), 256, NONE],
  ["a slice's memory.max", NONE, { ...v2('max', 'max'), ...slice('memory.max', 192) }, 192, NONE],
  ["a slice's memory.high", NONE, { ...v2('max', 'max'), ...slice('memory.high', 192) }, 192, NONE],
  ['a larger slice', 256, { ...v2('max', `${256 * MIB}`), ...slice('memory.max', 999) }, 256, 256],
  ['no limit', NONE, v2('max', 'max'), NONE, NONE],
  ['a reservation in cgroup v1', 256, V1_CONTAINER, 2_048, 2_048],
  ['a parent in cgroup v1', NONE, V1_HOST, 300, NONE],
  ['a parent outside a container in cgroup v1', 256, V1_HIDDEN_PARENT, 400, 2_048],
  ['no readable files', 256, {}, 256, 256],
])('finds the limit with %s', (_, reported, files, inForce, atStartup) => {
  const sources = sourcesOf(reported, 259, '', files);
  expect(hardLimits(sources).totalBytes / MIB).toBe(inForce);
  expect(startupLimits(sources).totalBytes / MIB).toBe(atStartup);
});

test.each([
  [128, 259, '', 256],
  [1_024, 524, '', 512],
  [1_024, 704, '', 512],
  [8_192, 2_240, '', 2_048],
  [16_384, 4_144, '', 4_096],
  [16_384, 176, '--max-old-space-size=999 --v8-pool-size=0 --max_old_space_size=128', 128],
  [1_024, 896, '--max-semi-space-size=128', 512],
  [512, 387, '--max-old-space-size-percentage=75', 384],
  [4_096, 3_264, '--max-old-space-size-percentage=75', 3_072],
])(
  'in %i MiB, a heap limit of %i MiB with %j leaves %i MiB for the old generation',
  (total, heap, options, expected) => {
    expect(hardLimits(sourcesOf(total, heap, options)).heapBytes / MIB).toBe(expected);
  },
);
