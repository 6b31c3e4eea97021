# Runs the required suites of .ci/suites, each as a job of its own. nightly.yml has the others.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A push to a pull request ends its earlier run. Each push to main gets its own run.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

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
          suites=$(.ci/run --required)
          echo "suites=$suites" >>"$GITHUB_OUTPUT"

  suite:
    needs: list
    strategy:
      fail-fast: false # one run reports every failure
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .go-version
      # conda-forge has builds of the tools that would take minutes to compile.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run
        env:
          TURN: ${{ matrix.suite }}
