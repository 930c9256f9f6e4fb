# Checks every change on both Debians, runs the long tests and tries a release each week, and drafts a release for a tag.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: Debian ${{ matrix.debian }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    container:
      image: debian:${{ matrix.debian }}
      # The tests make network namespaces and mount small disks.
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates curl bzip2
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # Lint and the upgrade tests read released commits.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3  # ./run fetches the toolchain and the S3 servers with it.
        with:
          init-shell: none
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/edgelog
          key: ccache-${{ matrix.debian }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.debian }}-
      - run: .ci/run

  shards:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list  # The shards' container has no Docker engine, so the job "release" runs the tests of "containers".
        # Shards that need the same instrumented build share a machine, so each preset is built once.
        run: |
          names=$(./run test --shards | grep -vx containers |
            jq -Rnc '[inputs] | group_by(if test("^(dev|tsan|fuzz)-") then split("-")[0] else . end) | map(join(" "))')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  dockerfile:  # A release makes its image from the packages' programs, so only this job compiles as users of Docker do.
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - run: docker build --tag edgelog . && docker run --rm edgelog edgelog --version

  full:
    name: ${{ matrix.shard }}
    needs: [shards, test]  # The shards start from the compiler's cache of that job.
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.shards.outputs.names) }}
    container:
      image: debian:13
      # The tests make network namespaces and mount small disks.
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates curl bzip2
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # Lint and the upgrade tests read released commits.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3  # ./run fetches the toolchain and the S3 servers with it.
        with:
          init-shell: none
      - uses: actions/cache/restore@v6
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/edgelog
          key: ccache-13-${{ github.sha }}
          restore-keys: ccache-13-
      - uses: actions/cache@v6  # Each earlier release has a folder that is named after its commit.
        with:
          path: build/released/*/build/release/bin
          key: released-13-${{ matrix.shard }}-${{ github.run_id }}
          restore-keys: released-13-${{ matrix.shard }}-
      - run: echo "$SHARDS" | xargs ./run test --full
        env:
          SHARDS: ${{ matrix.shard }}

  release:
    if: github.ref_type == 'tag' || github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: sudo git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: sudo install "$(command -v micromamba)" /usr/local/bin
      - name: Make room for seven Debians and the image
        run: sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet /opt/hostedtoolcache
      - if: github.ref_type != 'tag'
        run: sudo -H gpg --batch --passphrase '' --quick-generate-key weekly-trial default sign never
      - if: github.ref_type == 'tag'
        run: sudo -H gpg --batch --import <<<"$SECRET_KEY"
        env:
          SECRET_KEY: ${{ secrets.EDGELOG_SECRET_KEY }}
      - run: sudo -H EDGELOG_SIGNING_KEY="$KEY" ./run release
        env:
          KEY: ${{ github.ref_type != 'tag' && 'weekly-trial' || vars.EDGELOG_SIGNING_KEY }}
      - if: github.ref_type == 'tag'
        run: gh release create "$GITHUB_REF_NAME" --draft --notes "$NOTES" "build/releases/${GITHUB_REF_NAME#v}"/{*.deb,*.tar.gz,SHA256SUMS*}
        env:
          NOTES: >-
            docs/install/upgrade.md lists what has changed. Download only the packages for your Debian (deb12 or deb13) and
            processor (amd64 or arm64), because the manual's commands install every file that matches.
          GH_TOKEN: ${{ github.token }}
