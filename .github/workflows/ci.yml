name: CI

on:
  push:
    branches: [main]
  pull_request:
  # release.yml runs this before it publishes.
  workflow_call:

permissions:
  contents: read

jobs:
  check:
    name: Node ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The oldest and the newest Node that "engines" in package.json allows, and the long-term
        # releases between them. A test compares the two.
        node: ['20.19.0', '22.13.0', '24', 'latest']
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      # .ci/run uses it to install the programs that tests need. GitHub sets CI, so a missing one fails.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run
      # Only root can give files to other accounts, so .ci/run has skipped some of these tests.
      - run: sudo env "PATH=$PATH" npm run test:all -- password-file

  # This isn't part of .ci/run, because not every registry has advisories.
  audit:
    name: Audit
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm audit
