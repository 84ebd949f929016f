# Runs parts of make test-release for another workflow.
name: Parts

on:
  workflow_call:
    inputs:
      parts:
        description: The default is the release gate
        type: string
      seed:
        type: string

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Name a Debian mirror, from which some suites unpack programs
        # As a source of source packages, so that none of Ubuntu's packages is replaced.
        run: |
          sudo apt-get update
          sudo apt-get install -y debian-archive-keyring
          echo 'deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] https://deb.debian.org/debian bookworm main' |
            sudo tee /etc/apt/sources.list.d/debian.list
      - run: sudo env "PATH=$PATH" ${SEED:+"SEED=$SEED"} make test-release "PARTS=$PARTS"
        env:
          PARTS: ${{ inputs.parts }}
          SEED: ${{ inputs.seed }}
