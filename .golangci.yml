# These linters, which include go vet, report likely mistakes and not matters of taste. .ci/run pins
# the version. internal/checks/tidy checks determinism, dependencies and structure.
version: "2"

run:
  timeout: 120m # .ci/run gives the linter only idle time
  allow-parallel-runners: true # or an editor that lints at the same time makes .ci/run fail
  tests: true
  build-tags: [external]

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - forbidigo
    - funlen
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unconvert
    - unused
  settings:
    errcheck:
      check-type-assertions: false
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # If setting a deadline fails, the next read or write fails too. If closing a socket fails,
        # the connection is already gone.
        - (net.Conn).Close
        - (net.Conn).SetDeadline
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        - (net.Listener).Close
        - (*net.TCPConn).CloseWrite
        - (*net.conn).Close
        - (*net.conn).SetDeadline
        - (*net.conn).SetReadDeadline
        - (*net.conn).SetWriteDeadline
    funlen:
      lines: 118 # 120 with the first and the last
      statements: -1
      ignore-comments: false
    govet:
      enable:
        - nilness
        - reflectvaluecompare
        - unusedwrite
    # .ci/run enables lll for new and changed lines only.
    lll:
      line-length: 140
      tab-width: 4
    nolintlint:
      require-explanation: true
      require-specific: true
      allow-unused: false
    staticcheck:
      # SIP is left out, because it would rename SipHash.
      initialisms: [ACL, API, ASCII, CPU, DNS, EOF, HTML, HTTP, HTTPS, ID, IP, JSON, RAM, RPC, TCP, TLS, TTL, UDP, URL, UTF8, UUID]
      checks:
        - all
        - -QF1001 # De Morgan's laws are a matter of taste
        - -QF1008 # naming the embedded field can make code clearer
        - -ST1000 # revive checks package comments
        - -ST1005 # clients see Redis's error texts, which start with a capital
        - -ST1020 # form of comments
        - -ST1021
        - -ST1022
    revive:
      rules:
        - name: atomic
        - name: constant-logical-expr
        - name: context-as-argument
        - name: defer
          arguments: [[call-chain, return]]
        - name: dot-imports
        - name: duplicated-imports
        - name: error-return
        - name: exported
          arguments: [disable-stuttering-check]
        - name: file-length-limit
          arguments: [{max: 600}]
        - name: identical-branches
        - name: modifies-value-receiver
        - name: package-comments
        - name: range-val-in-closure
        - name: receiver-naming
        - name: redundant-build-tag
        - name: string-of-int
        - name: superfluous-else
        - name: time-equal
        - name: unconditional-recursion
        - name: unreachable-code
        - name: use-any
        - name: waitgroup-by-value
    depguard:
      rules:
        superseded:
          deny:
            - pkg: io/ioutil
              desc: use io and os
            - pkg: math/rand$
              desc: use core/random, or math/rand/v2 where results need not be reproducible
            - pkg: log$
              desc: use log/slog in commands, an effect or a trace elsewhere
            - pkg: golang.org/x/exp
              desc: use slices, maps and cmp of the standard library
        no-process-state-in-the-server:
          files:
            - "${config-path}/*.go"
            - "**/internal/server/**"
            - "!**/internal/server/daemon/**"
            - "!$test"
          deny:
            - pkg: flag
              desc: options come from the command
            - pkg: os/signal
              desc: signals belong to internal/server/daemon
            - pkg: runtime/debug
              desc: the garbage collector's settings belong to internal/server/daemon
            - pkg: net/http/pprof
              desc: profiling belongs to internal/server/daemon
        no-process-state-in-libraries:
          files:
            - "!**/cmd/**"
            - "!**/gotest/**" # the command embersim test
            - "!**/bench/**"
            - "!**/examples/**"
            - "!**/integration/**"
            - "!**/internal/{checks,server,testing,tools}/**"
            - "!**/sim/program/simcommand/**" # the command line of every simulator
            - "!**/sim/scenarios/gaps/**" # a command
            - "!**/sim/search/searchtest/**" # it reads the flags of go test, and handles an interrupt
            - "!**/sim/goroutines/internal/kernel/**" # it resets a simulated program's globals
            - "!$test"
            - "!${config-path}/*.go" # package ember takes a slog.Logger
          deny:
            - pkg: flag
              desc: options come from the command
            - pkg: os/signal
              desc: signals belong to the command
            - pkg: log/slog
              desc: return an error, an effect or a trace; the command logs
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^fmt\.Print(|f|ln)$
          msg: write to the io.Writer that was passed in, so that output can be tested
        - pattern: ^testing\.(T|B|F|TB|common)\.(Skip|Skipf|SkipNow)$
          msg: a test that does not run proves nothing
        - pattern: ^time\.Sleep$
          msg: wait for the condition; a sleep is either too long or too short
        - pattern: ^runtime\.(SetFinalizer|AddCleanup)$
          msg: close resources explicitly; a finalizer may run late or never
  exclusions:
    generated: strict
    rules:
      # A test checks the results that it is about and may ignore the others.
      - path: _test\.go|^internal/server/servertest/
        linters: [errcheck]
      # Tests and the nested modules need no doc comments, and may be long.
      - path: _test\.go|^(bench/durable|examples|integration|sim/hosts)/
        linters: [revive]
        text: "^(exported|package-comments|file-length-limit):"
      - path: _test\.go|^(bench/durable|examples|integration|sim/hosts)/
        linters: [funlen]
      # The form of a comment is a matter of taste.
      - linters: [revive]
        text: should be of the form|should have its own declaration
      # The values of an enumeration are documented by their type, and Kind by topology.Command.
      - linters: [revive]
        text: or a comment on this block|exported method \w+\.Kind should
      # Any call would slow down Lua's flat switch of instructions.
      - path: ^core/store/lua/execute\.go
        linters: [funlen]
        text: "'execute'"
      # These tests sleep in simulated time.
      - path: ^sim/goroutines/.*_test\.go
        linters: [forbidigo]
        text: time\.Sleep
      # A deferred close of a file that was only read, or removal of a temporary directory, cannot
      # lose data. In storage it can.
      - path-except: ^(storage|internal/disk)/
        linters: [errcheck]
        source: defer (.*\.Close|os\.RemoveAll)\(

formatters:
  enable:
    - gofmt
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
