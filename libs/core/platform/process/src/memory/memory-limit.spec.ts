import { FlagReader, defineFlags } from '../flags/flag-table.js';
import { MEMORY_LIMIT_FLAG, readMemoryLimit } from './memory-limit.js';

const MIB = 2 ** 20;
const machineBytes = 8_192 * MIB;

function read(flag: string, cgroupBytes = 0) {
  const errors: string[] = [];
  const flags = new FlagReader(defineFlags([MEMORY_LIMIT_FLAG]), new Map([['memory-limit', flag]]));
  return { ...readMemoryLimit(flags, errors, { cgroupBytes, machineBytes }), errors };
}

describe('readMemoryLimit', () => {
  it('uses the limit of the cgroup', () => {
    expect(read('', 256 * MIB)).toEqual({ bytes: 256 * MIB, source: 'cgroup', errors: [] });
  });

  it.each([0, 2 ** 63, 2 ** 64])('uses the machine if the cgroup reports %d', (unlimited) => {
    expect(read('', unlimited)).toEqual({ bytes: machineBytes, source: 'machine', errors: [] });
  });

  it.each([
    ['134217728', 128],
    ['512MiB', 512],
    ['512Mi', 512],
    ['1.5 GiB', 1_536],
  ])('prefers --memory-limit %s to the cgroup', (flag, mib) => {
    expect(read(flag, 256 * MIB)).toEqual({ bytes: mib * MIB, source: 'flag', errors: [] });
  });

  it.each(['512M', '1GB', '-1', 'max', '99999999TiB'])('rejects %s', (flag) => {
    expect(read(flag).errors).toEqual([
      `--memory-limit must be a number of bytes or a size such as 512MiB or 4GiB, got "${flag}"`,
    ]);
  });

  it('rejects a limit in which a server cannot run', () => {
    expect(read('512').errors).toEqual(['--memory-limit must be at least 128MiB, got "512"']);
  });
});
