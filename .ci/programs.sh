# Finds or installs the programs that sections need. .ci/run sources this file.

# have reports whether all the programs are installed.
have() {
  local program
  for program in "$@"; do
    command -v "$program" >/dev/null || return 1
  done
}

# alone runs a command that uses apt-get, which fails if another section is using it.
alone() {
  flock "$scratch/apt.lock" "$@"
}

# apt_install installs Debian packages, if this machine can.
apt_install() {
  [[ $(id -u) == 0 ]] && have apt-get || return 1
  export DEBIAN_FRONTEND=noninteractive
  [[ -e $scratch/apt-updated ]] || { alone timeout 120 apt-get -q update && touch "$scratch/apt-updated"; } || return 1
  alone timeout 600 apt-get -q install -y --no-install-recommends -o Dpkg::Use-Pty=0 "$@"
}

# need "PROGRAM..." PACKAGE... installs the packages unless the programs are there, and skips the
# section if they are still missing.
need() {
  local programs=$1
  shift
  have $programs || apt_install "$@" || true
  have $programs || skip "it needs $programs, which cannot be installed here"
}

# need_conda DIRECTORY PACKAGE... installs packages of conda-forge, unless the directory has them.
need_conda() {
  local directory=$1
  shift
  [[ ! -e $directory/installed ]] || return 0
  have micromamba || skip "it needs micromamba, to install $*"
  micromamba create -q -y -p "$directory" -c conda-forge "$@"
  touch "$directory/installed"
}

need_redis() {
  need "redis-server redis-cli redis-benchmark" redis-tools redis-server
}

# need_postgres provides PostgreSQL, and the compiler for the library that the simulator loads into it.
# Debian keeps initdb out of the PATH.
need_postgres() {
  need cc gcc libc6-dev
  have initdb || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || apt_install postgresql ||
    skip "it needs PostgreSQL, which cannot be installed here"
}

need_browser() {
  have google-chrome || need chromium chromium
  need firefox firefox-esr
}

# need_namespaces makes sure that tests can create and partition networks. Many containers cannot.
need_namespaces() {
  need "ip nft" iproute2 nftables
  unshare --user --map-root-user --net true || skip "this machine allows no network namespaces"
}

# need_node provides Node.js 26 or later. Debian 12 has only version 18.
need_node() {
  if have node npm && node -e 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)'; then
    return
  fi
  need_conda "$cache/nodejs-26" nodejs=26
  PATH=$cache/nodejs-26/bin:$PATH
}

# need_python installs Python with the libraries that tests use, and exports the interpreter as EMBER_PYTHON.
need_python() {
  local packages=(python=3.13 celery=5.6.3 kombu=5.6.2 django=6.0.3 redis-py=7.4.0) directory
  directory=$cache/python-$(cksum <<<"${packages[*]}" | cut -d ' ' -f 1)
  need_conda "$directory" "${packages[@]}"
  export EMBER_PYTHON=$directory/bin/python
}

# need_peers installs the newest Redis and Valkey, and exports their directory as EMBER_PEERS. Each
# has its own environment, because their files collide.
need_peers() {
  export EMBER_PEERS=$cache/peers-$redis_version-$valkey_version
  need_conda "$EMBER_PEERS/redis" "redis-server=$redis_version"
  need_conda "$EMBER_PEERS/valkey" "valkey-server=$valkey_version"
}

# need_32_bits sets narrow_arch to 386 if the kernel runs such programs, and else installs an
# emulator and sets it to arm.
need_32_bits() {
  [[ $(go env GOHOSTOS)/$(go env GOHOSTARCH) == linux/amd64 ]] || skip "it needs a linux/amd64 host"
  narrow_arch=386
  if ! GOARCH=386 go test -run '^$' ./core/random >/dev/null 2>&1; then
    need qemu-arm qemu-user
    narrow_arch=arm
  fi
}

# need_deploy_tools puts helm, docker-compose, promtool and Kubernetes's programs into the PATH.
need_deploy_tools() {
  local packages=(kubernetes-helm=4.2.0 docker-compose=5.5.1 kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16) tools
  tools=$cache/deploy-$(cksum <<<"${packages[*]}" | cut -d ' ' -f 1)
  PATH=$tools/bin:$PATH
  need_conda "$tools" "${packages[@]}"
  # Unpack Debian's package, because installing it would start a server. Since Debian 13, promtool
  # is a package of its own.
  if ! have promtool; then
    have apt-get dpkg || skip "it needs promtool"
    [[ $(id -u) != 0 ]] || alone apt-get -q update
    (cd "$scratch" && { alone apt-get -q download promtool 2>/dev/null || alone apt-get -q download prometheus; } && dpkg -x prom*.deb promtool)
    install -D "$scratch/promtool/usr/bin/promtool" "$tools/bin/promtool"
  fi
}

# need_busybox downloads the image's shell unless it is cached, and exports its directory as EMBER_BUSYBOX.
need_busybox() {
  have apt-get dpkg || skip "it needs Debian's busybox-static"
  EMBER_BUSYBOX=$cache/busybox/$(dpkg --print-architecture)
  export EMBER_BUSYBOX
  [[ -d $EMBER_BUSYBOX ]] || alone deploy/image/busybox.sh "$cache/busybox" "${EMBER_BUSYBOX##*/}"
}

# install_linter installs the linter unless it is cached. It compiles it, because the build of conda-forge
# cannot read Go 1.27.
install_linter() {
  [[ ! -x $linter ]] || return 0
  GOBIN=$(dirname "$linter") go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$golangci_version"
}

# install_javascript installs the libraries for Node.js in $scratch/javascript, once.
install_javascript() {
  [[ ! -d $scratch/javascript/node_modules ]] || return 0
  cp -r integration/javascript "$scratch/"
  (cd "$scratch/javascript" && npm ci --silent --prefer-offline --ignore-scripts --no-audit --no-fund)
}
