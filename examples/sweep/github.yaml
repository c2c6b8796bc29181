# A nightly sweep of 10,000 seeds on a matrix of four jobs. Put this file in .github/workflows.
#
# GitHub sets no shard variables for a matrix, so the job sets CI_NODE_INDEX, which counts from 1,
# and CI_NODE_TOTAL.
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
      CI_NODE_INDEX: ${{ matrix.shard }}
      CI_NODE_TOTAL: 4
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go install ./cmd/embersim
      - run: embersim sweep --seeds 1..10000 --json > sweep-${{ matrix.shard }}.jsonl
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: sweep-${{ matrix.shard }}
          path: sweep-${{ matrix.shard }}.jsonl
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
          merge-multiple: true
      - run: go run ./cmd/embersim report sweep-*.jsonl
