#!/bin/sh
# Runs the arguments if they begin with a program or a script. Any others are for the server: flags,
# a configuration file or a subcommand. The words of VALKEY_EXTRA_FLAGS are appended to any command
# but the client and the tools, so a script must pass its arguments on to the server.
#
# Like the official entry points, ember:drop-in changes a umask of 022 to 077, stays root with
# SKIP_DROP_PRIVS, and changes no owner with SKIP_FIX_PERMS. It differs from them in these ways:
#
# - A server that a script or `sh -c` starts stays root only if its user could not open the directory,
#   the socket, the log file or a TLS file. It logs that path.
# - Without the capability to change the user, it refuses to start, and names the user to set.
# - It reads the configuration file as root, and changes no file's mode.
# - It loads no modules, and warns of those in /usr/local/lib/redis/modules.

# is_program does not trust the mode alone, because some hosts mount every file as executable.
is_program() {
  [ -f "$1" ] && [ -x "$1" ] || return 1
  case $(head -c 4 "$1" | tr -d '\0') in '#!'* | ?ELF) return 0 ;; esac
  return 1
}

is_command() {
  case $1 in
    '' | -* | *.conf) return 1 ;;
    /bin/* | /usr/bin/* | /usr/local/bin/* | *.sh) return 0 ;;
    */*) is_program "$1" && return 0 ;;
    *)
      # Not `command -v`, which also finds what is built into BusyBox, such as init.
      [ -f "$1" ] || for directory in $(echo "$PATH" | tr : ' ') /usr/bin; do
        [ -f "$directory/$1" ] && return 0
      done
      ;;
  esac
  return 1
}

if [ "${1:-}" = bash ] && ! is_command bash; then
  echo "docker-entrypoint.sh: this image has sh, but neither bash nor a package manager" >&2
  exit 127
fi
is_command "${1:-}" || set -- /usr/bin/redis-server "$@"

is_drop_in() { [ "${EMBER_DROP_ROOT:-}" = yes ]; }
if is_drop_in && [ "$(umask)" = 0022 ]; then umask 077; fi

case ${1##*/} in
  redis-cli | valkey-cli) exec "$@" ;;
  embernode | redis-server | valkey-server)
    case ${2:--} in
      -* | */* | redis-server | valkey-server) ;;
      *) [ -f "$2" ] || exec "$@" ;; # a subcommand takes no flags of the server
    esac
    if is_drop_in; then
      export EMBER_DROP_ROOT=always
      # The server warns that it cannot load them.
      for module in /usr/local/lib/redis/modules/*.so; do
        [ -f "$module" ] && set -- "$@" --loadmodule "$module"
      done
    fi
    ;;
esac

# The variable holds several words, but the * of an ACL rule is no pattern of file names.
set -f
# shellcheck disable=SC2086
exec "$@" ${VALKEY_EXTRA_FLAGS:-}
