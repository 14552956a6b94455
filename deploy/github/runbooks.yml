# Checks, tests and verifies the runbooks of a repository that has selfheal.yaml, and its own runbooks in runbooks/.
# Copy it to .github/workflows, and set the repository variables SELFHEAL_PACKAGE_URL and SELFHEAL_PACKAGE_SHA256.
name: Runbooks

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  runbooks:
    runs-on: ubuntu-latest
    container: debian:12-slim
    timeout-minutes: 30
    steps:
      - name: Install Selfheal
        env:
          URL: ${{ vars.SELFHEAL_PACKAGE_URL }}
          SHA256: ${{ vars.SELFHEAL_PACKAGE_SHA256 }}
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates curl
          curl --fail --silent --show-error --location --output /tmp/selfheal.deb "${URL:?set the variable SELFHEAL_PACKAGE_URL}"
          echo "${SHA256:?set the variable SELFHEAL_PACKAGE_SHA256}  /tmp/selfheal.deb" | sha256sum --check
          apt-get install --yes --no-install-recommends /tmp/selfheal.deb

      - uses: actions/checkout@v4

      - name: Check
        run: selfheal check --strict --format github .

      - name: Test
        run: |
          shopt -s globstar nullglob
          tests=(runbooks/**/*.test.yaml runbooks/**/*.test.yml)
          [ "${#tests[@]}" = 0 ] || selfheal test --junit report.xml runbooks

      # runbooks/NAME.verify can hold options for NAME.yaml, one on each line, such as --param=node=kafka1.
      - name: Verify
        run: |
          shopt -s globstar nullglob
          status=0
          for runbook in runbooks/**/*.{yaml,yml}; do
            [[ $runbook != *.test.yaml && $runbook != *.test.yml ]] || continue
            options=()
            [ ! -e "${runbook%.*}.verify" ] || mapfile -t options <"${runbook%.*}.verify"
            selfheal verify --strict "$runbook" "${options[@]}" || status=1
          done
          exit "$status"

      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with: { name: test-report, path: report.xml, if-no-files-found: ignore }
