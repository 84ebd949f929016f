name: Skiff
description: Start a Kubernetes cluster on a Linux runner, and put skiff and kubectl on PATH
inputs:
  args:
    description: Flags for "skiff up", separated by white space
    default: ""
  driver:
    description: Where the nodes run, also for "kind". One of "native", "docker" and "podman"
    default: native
  kind:
    description: With "true", put Skiff on PATH as "kind" too, and start no cluster
    default: "false"
  package:
    description: Path of a Debian package of Skiff. By default, the action builds the revision in "uses"
    default: ""
  from:
    description: Path of a file from "skiff save". If it exists, the cluster starts as a copy of it
    default: ""
outputs:
  copied:
    description: Whether the cluster started from that file, as "true" or "false"
    value: ${{ steps.up.outputs.copied }}
runs:
  using: composite
  steps:
    - id: up
      shell: bash
      run: bash "$GITHUB_ACTION_PATH/scripts/github-action.sh"
      env:
        SKIFF_ARGS: ${{ inputs.args }}
        SKIFF_ACTION_DRIVER: ${{ inputs.driver }}
        SKIFF_KIND: ${{ inputs.kind }}
        SKIFF_FROM: ${{ inputs.from }}
        SKIFF_PACKAGE: ${{ inputs.package }}
