name: Skiff
description: Start a Kubernetes cluster on a Linux runner, and put skiff and kubectl on PATH
inputs:
  args:
    description: Flags for "skiff up", separated by white space
    default: ""
  kind:
    description: With "true", put Skiff on PATH as "kind" too, and start no cluster
    default: "false"
  package:
    description: Path of a Debian package of Skiff. By default, the action builds the revision in "uses"
    default: ""
runs:
  using: composite
  steps:
    - shell: bash
      run: bash "$GITHUB_ACTION_PATH/scripts/github-action.sh"
      env:
        SKIFF_ARGS: ${{ inputs.args }}
        SKIFF_KIND: ${{ inputs.kind }}
        SKIFF_PACKAGE: ${{ inputs.package }}
