/** The third-party binaries of the Linux archives, and the tools that build and test them. */

export const ARCHITECTURES = ['x64', 'arm64'] as const;
export type Architecture = (typeof ARCHITECTURES)[number];

/** The glibc of RHEL 9. No binary in an archive may require a later version. */
export const GLIBC_VERSION = '2.34';
/** The .deb and .rpm packages install the content of the archive here. */
export const INSTALL_FOLDER = '/usr/lib/conclave';
/** Go verifies the module against its checksum database. */
export const NFPM = 'github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0';

/** A conda-forge package, and the files that are taken from it. */
export type CondaPin = readonly [spec: string, sha256: string, ...files: string[]];

export const CONDA_RUNTIME: Record<Architecture, readonly CondaPin[]> = {
  x64: [
    [
      'libstdcxx=16.2.0=h934c35e_7',
      'fa7018298629fc429971fffd6ecba3d27a7b02e4e890d6a93ea01ffebe8cb745',
      'lib/libstdc++.so.6',
    ],
    [
      'libgcc=16.2.0=ha9f2e26_7',
      'e031634c3a928f9594eba868bc46ef5230d6571a364a0c63215b06c4563bfcea',
      'lib/libgcc_s.so.1',
      'lib/libatomic.so.1',
    ],
  ],
  arm64: [
    [
      'libstdcxx=16.2.0=hef695bb_7',
      'b241a3acfa9cdb1359112864a1241225533c92642de3000d52ae65ef5d3a9786',
      'lib/libstdc++.so.6',
    ],
    [
      'libgcc=16.2.0=h205dda4_7',
      'eae7a3449d5a3b5351c5427137c076cc3fc826645c7bfc42dc10772b783826f1',
      'lib/libgcc_s.so.1',
      'lib/libatomic.so.1',
    ],
  ],
};

/** The Node.js project's build. The Dockerfile has the same version. */
export const NODE_VERSION = '24.24.0';
/** The checksums of `bin/node` in its archives. */
export const NODE_SHA256: Record<Architecture, string> = {
  x64: '33a44002e9325102d5c6b62ded489d780fa5de598991538bc3c83187718ce48f',
  arm64: 'b8f5804352b9aa4f85b08680b5f0f9d98b3fa1f8962ba6666b81bc9d4e1bc04d',
};

export const PATCHELF: CondaPin = [
  'patchelf=0.19.2=hee9eb32_0',
  '74ba13a7cd793cae441317d1963f824b1c45f49adde34f9801b3c766986592c5',
];

/** glibc 2.34 as Enterprise Linux 9 builds it, for the test in a minimal root file system. */
export const SYSROOT: Record<Architecture, CondaPin> = {
  x64: [
    'sysroot_linux-64=2.34=h087de78_3',
    '08c50c314b331730eeb8f87c39a45e5426a5463e078392ab283e2552d753443e',
  ],
  arm64: [
    'sysroot_linux-aarch64=2.34=h96c1060_3',
    '5a7bd6d0e34aa517aef68f902659f65090c7a022cb194114cca858efa6faacd0',
  ],
};
