# Looks up the bundled packages in the OSV database. A user's "npm audit" does not see them.
name: Audit

on:
  schedule:
    - cron: "41 4 * * *"
  pull_request:
    paths: [package-lock.json]
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: make dist
      - run: cp release/skiff-*.cdx.json skiff.cdx.json
      - uses: google/osv-scanner-action/osv-scanner-action@v2.3.8
        with:
          scan-args: --lockfile=skiff.cdx.json
