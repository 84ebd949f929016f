# Each part draws a fresh seed, and prints the command that repeats its run.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/parts.yml
    with:
      seed: ${{ inputs.seed }}

  shard:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16]
    uses: ./.github/workflows/parts.yml
    with:
      parts: nightly:${{ matrix.shard }}/${{ strategy.job-total }}
      seed: ${{ inputs.seed }}

  coverage:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: make coverage
      - uses: actions/upload-artifact@v4
        with:
          name: coverage
          path: coverage
