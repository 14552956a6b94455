# Builds Selfheal's packages and image, and scans their dependencies. For a tag, it also drafts a release.
# Copy it to .github/workflows of Selfheal's repository.
name: Release

on:
  push:
    tags: ["v*"]
  schedule:
    - cron: "17 4 * * 1"                   # vulnerabilities are also found in dependencies that have not changed
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    container: swift:6.3-bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - name: Build the packages
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends make
          make package
          cp Package.resolved dist/
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(.build-release/release/selfheal --version)"
      - uses: actions/upload-artifact@v4
        with: { name: packages, path: dist }

  scan:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with: { name: packages, path: dist }
      - name: Build and run the image
        run: |
          docker build --file deploy/Containerfile --tag selfheal dist
          docker run --rm --volume "$PWD/scripts/test-image-cases:/test:ro" --entrypoint bash selfheal /test
      - name: Scan the Swift packages in Package.resolved
        uses: anchore/scan-action@v6
        with: { path: dist, severity-cutoff: high, output-format: table }
      - name: Scan the image's Debian packages
        uses: anchore/scan-action@v6
        with: { image: "selfheal:latest", severity-cutoff: high, only-fixed: true, output-format: table }

  publish:
    if: github.ref_type == 'tag'
    needs: scan
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with: { name: packages }
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum selfheal* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes selfheal* SHA256SUMS
