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
      'nodejs=24.16.0=h3d65ac4_0',
      'a29ceb68173908a975fe5661b187b916be549bf89aa1b503d833333201a73b7e',
      'bin/node',
      'lib/libnode.so.137',
    ],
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
    [
      'openssl=3.6.5=h781a0a9_0',
      '9c1533f1cf784f0e250919c0c9762d0b0e6bc727a79290ffb7cea1ceca1d038c',
      'lib/libssl.so.3',
      'lib/libcrypto.so.3',
    ],
    [
      'icu=78.3=py310h44b86e0_2',
      '9f07834f0c546ab14d885ce0366285f61f44e326c0edd1fc63b8294e113ae432',
      'lib/libicudata.so.78',
      'lib/libicui18n.so.78',
      'lib/libicuuc.so.78',
    ],
    [
      'libuv=1.52.1=h280c20c_1',
      '67761d0206f84140047a367eaf9befe03a7e157a29ee25aee0047b40801cc6b6',
      'lib/libuv.so.1',
    ],
    [
      'c-ares=1.34.8=hebe6cf0_2',
      '9c37cc233238adf366ea75b0e845662a5be07ceadf62e458183516369340274b',
      'lib/libcares.so.2',
    ],
    [
      'libnghttp2=1.68.1=h74cf4be_1',
      '11a2f54a6f391e25738bce0023e6ef499600147bbcf21c1fa69d2e251b03cc6a',
      'lib/libnghttp2.so.14',
    ],
    [
      'libsqlite=3.54.1=h13e7031_0',
      '07b3c98282022f05781122d073f84e944bfb4299946e8457ece3ce6c384ff78e',
      'lib/libsqlite3.so.0',
    ],
    [
      'libzlib=1.3.2=h25fd6f3_3',
      'eb8a0db0aa570124f7d2a93d7c7f596e3390df5e047818d873baad32985fc736',
      'lib/libz.so.1',
    ],
    [
      'zstd=1.5.7=hb78ec9c_7',
      '47d682b9f6d6ec9eb1a6e6c3e75ea6273e899e78fb7fc59f81d39745009fbc60',
      'lib/libzstd.so.1',
    ],
    [
      'libbrotlicommon=1.2.1=h39a168f_0',
      '8eccfbfdb8ecba32eabfb6ee92f70e818e5f3a35a01c507f7b6bd56e00e4c617',
      'lib/libbrotlicommon.so.1',
    ],
    [
      'libbrotlidec=1.2.1=ha411449_0',
      '4b4bda6f70ad511bdff95fdd958dca74b6e0534ae335ddcb1d8c6569774d2429',
      'lib/libbrotlidec.so.1',
    ],
    [
      'libbrotlienc=1.2.1=h018ffa1_0',
      '61974cf9bb07115ed6725dacf83d0d985443d78dd123cc4f2758856fda5376ec',
      'lib/libbrotlienc.so.1',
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

/** The Node.js project's build, for an architecture whose conda-forge packages do not include one. */
export const OFFICIAL_NODE: Partial<Record<Architecture, { version: string; sha256: string }>> = {
  arm64: {
    version: '24.16.0',
    sha256: '524659219d6a207a7400f2bde15d19ba060ffbe0d32a8643319ad67e3bb64c78',
  },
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
