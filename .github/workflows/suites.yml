# Runs each suite of .ci/suites as a job of its own. nightly.yml and release.yml call this workflow.
#
# GitHub counts a called workflow as passed even if it has skipped a job, so no job here may have a
# condition. An empty matrix is an error. No job restores a cache, because a release rests on them.
name: suites

on:
  workflow_call:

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
          suites=$(.ci/run --matrix)
          echo "suites=$suites" >>"$GITHUB_OUTPUT"

  suite:
    needs: list
    strategy:
      fail-fast: false # one run reports every failure
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300 # GitHub allows 360
    # The same container as in ci.yml, which gives the reasons.
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init
    env:
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .go-version
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run
        env:
          TURN: ${{ matrix.suite }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failed-${{ matrix.suite }}-${{ github.run_attempt }}
          path: |
            bin/soak
            bin/sim
          if-no-files-found: ignore
