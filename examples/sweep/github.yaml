# A nightly sweep of fresh seeds on a matrix of four jobs. Put this file in .github/workflows.
name: sweep
on:
  schedule:
    - cron: "0 2 * * *"
jobs:
  sweep:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    env:
      SIM_SEEDS: fresh
      SIM_FOR: 30m
      SIM_SHARD: ${{ matrix.shard }}/4
      SIM_SAVE: ${{ github.workspace }}/results
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go install ./cmd/embersim
      - run: embersim sweep # or go test -timeout=0 ./..., or embersim test ./...
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: sweep-${{ matrix.shard }}
          path: results
  report:
    needs: sweep
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/download-artifact@v4
        with:
          path: results
          merge-multiple: true
      - run: go run ./cmd/embersim report results
