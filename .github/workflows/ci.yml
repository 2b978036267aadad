name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # .ci/run installs Debian packages with apt, so it runs as root in a Debian container.
    container:
      image: node:20-bookworm
      # The tests kill processes, which an init process must reap. Chromium needs more shared memory.
      options: --init --shm-size=1g
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build earlier releases from the Git history.
          fetch-depth: 0
          persist-credentials: false

      # The checkout belongs to the runner's user, so Git would reject it when run as root.
      - name: Trust the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"

      # .ci/run uses micromamba to install Kubernetes, Traefik and CoreDNS from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
          post-cleanup: none

      - name: Run all tests
        run: .ci/run
