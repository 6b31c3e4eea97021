# Runs the gate of .ci/suites.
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
  suites:
    uses: ./.github/workflows/suites.yml
    with:
      kinds: gate
