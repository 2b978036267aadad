# Checks that take too long for every change. See docs/internals/testing.md.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulate:
    name: ${{ matrix.command }}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm run sim:mutants
          - npm run sim -- --fresh --seeds 50000
          - npm run sim -- --fresh --seeds 2000 --level 2
          - npm run sim -- --fresh --seeds 500 --failovers
          - npm run sim -- --fresh --seeds 1000 --auto-join
          - npm run sim -- --fresh --seeds 10000 --accidents
          - ALL=1 npx jest sim/src/cluster/crash-points
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: node tools/ensure-deps.mjs
      - run: ${{ matrix.command }}

  linux-release:
    name: Linux archives and packages
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo apt-get update
      - run: >-
          sudo apt-get install -y --no-install-recommends
          busybox-static debian-archive-keyring mmdebstrap patroni postgresql qemu-user-static systemd-container
      - run: npm run release
      - run: sudo env "PATH=$PATH" npm run release:test -- --arch x64,arm64

  kubeadm:
    name: kubeadm
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: mamba-org/setup-micromamba@v2
      - run: |
          for version in 1.33.4 1.34.3; do
            micromamba create -y -p "$RUNNER_TEMP/$version" -c conda-forge kubernetes-{server,node,client}="$version"
          done
          curl -fsSL https://github.com/etcd-io/etcd/releases/download/v3.6.17/etcd-v3.6.17-linux-amd64.tar.gz |
            tar -xz -C "$RUNNER_TEMP"
      - run: >-
          npm run kubeadm:test --
          --kubernetes "$RUNNER_TEMP/1.33.4/bin" --kubernetes "$RUNNER_TEMP/1.34.3/bin"
          --etcd "$RUNNER_TEMP/etcd-v3.6.17-linux-amd64"
