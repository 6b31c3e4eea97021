# Turns a tag into a release. CONTRIBUTING.md, "Make a release", says what to set up first.
# docs/install.md names this file: its path is part of the signer's identity.
#
# No job restores a cache, so nothing that another run wrote gets into a release.
# TestNothingIsPublishedWithoutTheSuites in internal/test/tidy checks this file.
name: release

on:
  push:
    # Only versions that publish.sh accepts. A wildcard would also pass any text to make's commands.
    tags:
      - v[0-9]+.[0-9]+.[0-9]+
      - v[0-9]+.[0-9]+.[0-9]+-alpha.[0-9]+
      - v[0-9]+.[0-9]+.[0-9]+-beta.[0-9]+
      - v[0-9]+.[0-9]+.[0-9]+-rc.[0-9]+

permissions: {}

env:
  VERSION: ${{ github.ref_name }}
  SIGN: keyless

jobs:
  suites:
    permissions:
      contents: read
    uses: ./.github/workflows/suites.yml
    with:
      kinds: gate change

  # A signature enters a public log, so this job waits for the suites too.
  dist:
    needs: suites
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
      id-token: write # to sign the checksums
    # Releases link the C library that CI tests. make dist installs its cross-compiler as root.
    container: buildpack-deps:bookworm
    env:
      # The runner's account owns the checkout, so git would refuse to read it as root.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .go-version
          cache: false
      # .ci/need takes the clients' Python and Node from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: make dist
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: dist
          if-no-files-found: error

  publish:
    needs: [suites, dist]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write # the release and its files
      packages: write # the image and the chart
      id-token: write # to sign those two, and to log in to PyPI and npm
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: .go-version
          cache: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - run: make publish
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          REGISTRY: ${{ vars.REGISTRY }}
          REGISTRY_USER: ${{ github.actor }}
          REGISTRY_PASSWORD: ${{ github.token }}
          PYPI_URL: ${{ vars.PYPI_URL }}
          NPM_URL: ${{ vars.NPM_URL }}
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }} # only until the package exists and trusts this workflow

  # The generator runs in a job that can write nothing.
  site:
    needs: suites
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make site
      - uses: actions/upload-pages-artifact@v5
        with:
          path: bin/site
          retention-days: 30 # so that a failed job below can run again

  # The manual appears after the release that it describes.
  pages:
    needs: [suites, site, publish]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: github-pages
    permissions:
      pages: write
      id-token: write # to show Pages which workflow deploys
    steps:
      # There is one site, and a prerelease does not replace it.
      - if: ${{ !contains(github.ref_name, '-') }}
        uses: actions/deploy-pages@v5
