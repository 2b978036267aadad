# Runs each search in its own job, and the parts of the gate that no search includes. See docs/internals/testing.md.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  debian:
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part:
          - --search simulations
          - --search random-tests
          - --search extreme
          - --search soak
          - --search exhaustive
          - --search older-peers
          - --search mutants
          - --search source-archive
          - --gate repetitions node-versions
          - --gate leaks
    # The same environment as in ci.yml, except that the fault small-fs may mount a file system.
    container:
      image: node:20-bookworm
      options: --init --shm-size=1g --cap-add=SYS_ADMIN --security-opt=apparmor=unconfined
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
          post-cleanup: none
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - run: .ci/run --no-skip ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failures ${{ matrix.part }}
          path: dist/failures
          if-no-files-found: ignore

  # These parts start containers or use loop devices, so they run directly on the runner.
  host:
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part:
          - --search power-cuts
          - --search compose
          - --search helm
          - --search kubeadm
          - --search linux-release
          - --gate systemd storms
    env:
      DOCKER_HOST: unix:///var/run/docker.sock
      HELM_TEST_FLAGS: --kubeconfig /tmp/kubeconfig --image conclave:test --set image.pullPolicy=Never
      NODEJS_ORG_MIRROR: https://nodejs.org/dist
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - if: matrix.part == '--search helm'
        run: |
          kind create cluster --kubeconfig /tmp/kubeconfig
          docker build -t conclave:test .
          kind load docker-image conclave:test
      - if: matrix.part == '--search compose'
        run: docker compose --profile observe pull --ignore-buildable
      - run: sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: sudo -E env "PATH=$PATH" .ci/run --no-skip ${{ matrix.part }}
