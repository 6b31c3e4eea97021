# Runs some kinds of the suites of .ci/suites, each suite as a job of its own. The other workflows call this one.
#
# GitHub counts a called workflow as passed even if it has skipped a job, so no job here may have a
# condition. An empty matrix is an error. No job restores a cache, because a release rests on them.
name: suites

on:
  workflow_call:
    inputs:
      kinds:
        description: some of gate, change and search, with spaces between them
        type: string
        required: true

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          read -r -a kinds <<<"$KINDS"
          names=$(.ci/run --list "${kinds[@]}")
          echo "suites=$(jq -Rnc '[inputs]' <<<"$names")" >>"$GITHUB_OUTPUT"
        env:
          KINDS: ${{ inputs.kinds }}

  suite:
    needs: list
    strategy:
      fail-fast: false # one run reports every failure
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300 # GitHub allows 360
    # .ci/run installs Debian's packages as root. Its tests create network namespaces, mount file
    # systems and boot systemd, which takes --privileged. --init reaps the orphans of killed nodes.
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init
    env:
      # The runner's account owns the checkout, so git would refuse to read it as root.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build the previous release
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .go-version
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run "$SUITE"
        env:
          SUITE: ${{ matrix.suite }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failed-${{ matrix.suite }}-${{ github.run_attempt }}
          path: |
            bin/soak
            bin/sim
          if-no-files-found: ignore
