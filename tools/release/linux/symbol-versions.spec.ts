import { type ElfFile, parseReadelf, unmetRequirements } from './symbol-versions.js';

const HEADER = '  Machine:                           Advanced Micro Devices X86-64\n';

const LIBSTDCXX = parseReadelf(
  'runtime/lib/libstdc++.so.6',
  `${HEADER}Version definition section '.gnu.version_d' contains 2 entries:
  000000: Rev: 1  Flags: BASE  Index: 1  Cnt: 1  Name: libstdc++.so.6
  0x001c: Rev: 1  Flags: none  Index: 2  Cnt: 2  Name: GLIBCXX_3.4.30`,
);

function addon(library: string, version?: string): ElfFile {
  const dynamic = ` 0x0000000000000001 (NEEDED)             Shared library: [${library}]\n`;
  const needs = `Version needs section '.gnu.version_r' contains 2 entries:
  000000: Version: 1  File: libm.so.6  Cnt: 1
  0x0010:   Name: GLIBC_2.2.5  Flags: none  Version: 3
  0x0020: Version: 1  File: ${library}  Cnt: 1
  0x0030:   Name: ${version}  Flags: none  Version: 2`;
  return parseReadelf('a.node', HEADER + dynamic + (version === undefined ? '' : needs));
}

test.each([
  ['libc.so.6', 'GLIBC_2.34'],
  ['libc.so.6', 'GLIBC_2.4'],
  ['libstdc++.so.6', 'GLIBCXX_3.4.30'],
])('accepts a binary that needs %s with %s', (library, version) => {
  expect(unmetRequirements([LIBSTDCXX, addon(library, version)], 'x64')).toEqual([]);
});

test.each([
  ['libc.so.6', 'GLIBC_2.35'],
  ['libc.so.6', 'GLIBC_ABI_DT_RELR'],
  ['libstdc++.so.6', 'GLIBCXX_3.4.31'],
])('rejects a binary that needs %s with %s', (library, version) => {
  expect(unmetRequirements([LIBSTDCXX, addon(library, version)], 'x64')).toEqual([
    `a.node needs ${version} of ${library}`,
  ]);
});

test('rejects a library that is neither in the archive nor part of glibc', () => {
  expect(unmetRequirements([addon('libatomic.so.1')], 'x64')).toEqual([
    'a.node needs libatomic.so.1',
  ]);
});

test('rejects a binary of another architecture', () => {
  expect(unmetRequirements([addon('libc.so.6')], 'arm64')).toEqual([
    'a.node is built for Advanced Micro Devices X86-64',
  ]);
});
