import { linuxOnly } from '@conclave/testkit/prerequisites';
import { hardLimits } from './hard-limits.js';

const MIB = 2 ** 20;

function limitsMib(
  constrained: number,
  heap: number,
  nodeOptions = '',
  files: object = {},
): number[] {
  const { totalBytes, heapBytes } = hardLimits({
    constrainedBytes: constrained * MIB,
    machineBytes: 16_384 * MIB,
    heapSizeLimit: heap * MIB,
    nodeOptions,
    read: (path) => (files as Record<string, string>)[path] ?? '',
  });
  return [totalBytes / MIB, heapBytes / MIB];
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

linuxOnly(test).each([
  ['a hard limit', v2('max', `${256 * MIB}`), 256],
  ['a soft limit below a hard one', v2(`${256 * MIB}`, `${1_024 * MIB}`), 1_024],
  ['only a soft limit', v2(`${256 * MIB}`, 'max'), 16_384],
  ['a reservation in cgroup v1', V1_CONTAINER, 2_048],
  ['no readable files', {}, 256],
])('finds the hard limit with %s', (_, files, expected) => {
  expect(limitsMib(256, 259, '', files)[0]).toBe(expected);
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
    expect(limitsMib(total, heap, options)[1]).toBe(expected);
  },
);
