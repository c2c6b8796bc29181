//go:build external

package image

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/internal/server/servertest"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/internal/testing/nodetest"
)

// variant is what the Dockerfile says about running one of its targets.
type variant struct {
	user, entryPoint string
	env              []string
}

func readVariant(t *testing.T, target string) variant {
	v, applies := variant{user: "0"}, false
	for line := range strings.Lines(run(t, "cat", "../../deploy/Dockerfile")) {
		switch instruction, value, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case instruction == "FROM":
			applies = strings.HasSuffix(value, " AS common") || strings.HasSuffix(value, " AS "+target)
		case !applies:
		case instruction == "USER":
			v.user, _, _ = strings.Cut(value, ":")
		case instruction == "ENV":
			v.env = append(v.env, value)
		case instruction == "ENTRYPOINT":
			v.entryPoint = strings.Trim(value, `["]`)
		}
	}
	return v
}

func run(t *testing.T, args ...string) string {
	t.Helper()
	output, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, output)
	}
	return string(output)
}

// writeVolume is a script that makes Redis write an AOF and a dump into the directory $0.
const writeVolume = `cd "$0" && { timeout 60 redis-server --port 0 --unixsocket socket --appendonly yes & }
for _ in $(seq 500); do redis-cli -e -s socket set from redis && break; sleep 0.1; done
redis-cli -s socket shutdown save && wait`

// enter is a script that runs its arguments as user $2, in the read-only root $0 with the volume
// $1.
const enter = `root=$0 volume=$1 user=$2 && shift 2 && ip link set lo up &&
mount --bind -o ro "$root" "$root" && mount --bind "$volume" "$root/data" &&
mount -t tmpfs -o mode=755 none "$root/run" && mount --rbind /proc "$root/proc" && mount --bind /dev/null "$root/dev/null" &&
exec unshare --root "$root" --wd /data --setuid "$user" --setgid "$user" /bin/env -i "$@"`

// clusterInOneContainer runs three nodes in one directory, as the test setups of client libraries do.
const clusterInOneContainer = `node="redis-server --appendonly no --dbfilename none --cluster-enabled yes"
for port in $(seq 7002 7003); do timeout 30 $node --port $port --cluster-config-file $port.conf 2>/dev/null & done
(for _ in $(seq 30); do yes yes | redis-cli --cluster create $(seq 7001 7003 | sed s/^/127.0.0.1:/) && break; sleep 1; done) 2>&1 &
exec $node --port 7001 --cluster-config-file 7001.conf`

// replicaFromScript writes its configuration as the init container of a Helm chart does.
const replicaFromScript = `secret=hush && mkdir replica &&
echo "user default on #$(printf $secret | sha256sum | cut -d ' ' -f 1) ~* +@all" >users.acl &&
printf 'port 6380\ndir replica\naclfile /data/users.acl\nreplicaof 127.0.0.1 6379\nmasterauth %s\n' $secret >replica.conf &&
{ timeout 30 valkey-server replica.conf 2>/dev/null & } && exec valkey-server --aclfile /data/users.acl`

func TestDeployImage(t *testing.T) {
	longtest.External(t, "redis-server", "redis-cli", "unshare", "nsenter", "ip", cmp.Or(os.Getenv("EMBERNODE"), "$EMBERNODE"))
	if os.Geteuid() != 0 {
		longtest.Skip(t, "it needs root")
	}
	root, original := filepath.Join(t.TempDir(), "root"), t.TempDir()
	run(t, "../../deploy/image/assemble.sh", root, os.Getenv("EMBERNODE"), os.Getenv("EMBER_BUSYBOX"))
	run(t, "sh", "-c", `cd "$0" && mkdir data proc dev && touch dev/null && echo "requirepass hush" >etc/redis.conf &&
		chmod 755 etc/redis.conf && cp etc/redis.conf etc/settings &&
		printf '#!/bin/sh\nexec redis-server "$@"\n' >start && chmod 755 start && cp start usr/local/bin/launch &&
		mkdir -p usr/local/lib/redis/modules && touch usr/local/lib/redis/modules/json.so`, root)
	run(t, "sh", "-c", writeVolume, original)

	words, variable := strings.Fields, regexp.MustCompile(`^[A-Z_]+=`)
	for name, c := range map[string]struct {
		// user replaces that of the target, owner has the volume, and the server must run as want.
		target, user, owner, want string
		// command may begin with variables, as NAME=VALUE.
		command []string
		// client is the command line of a client that finds the volume's key, if there is one, and
		// check a further script that must succeed.
		client, check string
	}{
		"no command": {"drop-in", "", "999", "999", nil, "redis-cli",
			`[ "$(redis-cli ping)" = PONG ] && redis-cli config get protected-mode | grep -x no`},
		"extra flags": {"drop-in", "", "0", "999",
			[]string{"VALKEY_EXTRA_FLAGS=--requirepass hush --bind *", "valkey-server"}, "redis-cli -a hush",
			`redis-cli ping | grep NOAUTH && VALKEY_EXTRA_FLAGS=--bad docker-entrypoint.sh status -a hush --ready`},
		"script": {"drop-in", "", "0", "999", []string{"VALKEY_EXTRA_FLAGS=--requirepass hush", "/start"}, "redis-cli -a hush",
			"redis-cli ping | grep NOAUTH && docker-entrypoint.sh launch --version"},
		"private files": {"drop-in", "", "0", "999", words("--pidfile pid"), "redis-cli", `[ "$(stat -c %a pid)" = 600 ]`},
		"other directory": {"drop-in", "", "0", "999", words("--dir /run --unixsocket /data/socket"), "",
			"redis-cli -s socket ping"},
		"new parents": {"drop-in", "", "0", "999", words("--dir /run/lib/redis"), "",
			`redis-cli -e save && [ "$(stat -c %u /data)" = 0 ]`},
		"private parent": {"drop-in", "", "0", "0",
			[]string{"sh", "-c", "mkdir -p /run/lib/redis && exec redis-server --dir /run/lib/redis"}, "", "redis-cli -e save"},
		"socket of root": {"drop-in", "", "0", "0", []string{"sh", "-c", "exec redis-server --unixsocket /run/socket"},
			"redis-cli -s /run/socket", "timeout 20 docker-entrypoint.sh --port 1 --unixsocket /run/other --dir other 2>&1 | grep denied"},
		"SKIP_DROP_PRIVS": {"drop-in", "", "0", "0", words("SKIP_DROP_PRIVS=1"), "redis-cli", `[ "$(stat -c %u .)" = 0 ]`},
		"SKIP_FIX_PERMS": {"drop-in", "", "0", "999", words(`SKIP_FIX_PERMS=1 --save "" --appendonly no`), "redis-cli",
			`[ "$(stat -c %u .)" = 0 ]`},
		"executable file": {"drop-in", "", "0", "999", words("/etc/settings"), "redis-cli -a hush", "redis-cli ping | grep NOAUTH"},
		"flags": {"drop-in", "", "65532", "65532", words("--save 60 1 --requirepass=hush"), "REDISCLI_AUTH=hush valkey-cli",
			"redis-cli -e -a hush save"},
		"shell": {"drop-in", "", "0", "999", []string{"sh", "-c", "redis-server --requirepass hush"}, "redis-cli -a hush",
			"redis-cli ping | grep NOAUTH"},
		"cluster in one container": {"drop-in", "", "0", "999", []string{"sh", "-c", clusterInOneContainer}, "",
			`redis-cli --cluster check 127.0.0.1:7001 && redis-cli -c -p 7001 set a 1 | grep OK &&
			redis-cli -p 7002 shutdown now && redis-cli -p 7003 shutdown now`},
		"replica from a script": {"drop-in", "1000", "1000", "1000", []string{"sh", "-c", replicaFromScript}, "",
			`valkey-cli -a hush -p 6380 get from | grep -x redis && valkey-cli -a hush -p 6380 shutdown now`},
		"user": {"drop-in", "1000", "1000", "1000", words("/usr/local/bin/valkey-server --port 60000"), "redis-cli -p 60000",
			"redis-cli -p 60000 cluster meet 127.0.0.1 1 | grep 'no cluster bus'"},
		"file": {"nonroot", "", "65532", "65532", words("/etc/redis.conf"), "redis-cli -a hush",
			"docker-entrypoint.sh init --help | grep 'embernode init'"},
		"root": {"nonroot", "0", "0", "0", words("--cluster-init"), "embernode cli",
			"docker-entrypoint.sh status --ready && redis-cli config get protected-mode | grep -x yes"},
		"no writable directory": {"nonroot", "", "0", "65532", words(`redis-server --save "" --appendonly no`), "redis-cli",
			"redis-cli config set appendonly yes | grep writable"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v, volume := readVariant(t, c.target), t.TempDir()
			run(t, "sh", "-c", `cp -r "$0/." "$1" && chmod -R u=rwX,go=rX "$1" && chown -R "$2:$2" "$1"`, original, volume, c.owner)
			user, env, command := cmp.Or(c.user, v.user), slices.Clone(v.env), c.command
			for ; len(command) > 0 && variable.MatchString(command[0]); command = command[1:] {
				env = append(env, command[0])
			}
			p := nodetest.Launch(t, exec.Command("unshare", slices.Concat(
				[]string{"--mount", "--net", "sh", "-c", enter, root, volume, user}, env, []string{v.entryPoint}, command)...))
			p.AwaitLog("msg=serving")
			if name == "no command" {
				p.AwaitLog("directive=loadmodule")
			}

			pid := fmt.Sprint(p.Command.Process.Pid)
			shell := slices.Concat(words("nsenter --net --root --wd --target "+pid+" --setuid "+user+" /bin/env -i"),
				v.env, words("/bin/sh -c"))
			if c.client != "" {
				run(t, append(shell, c.client+" getset from ember | grep -x redis")...)
			}
			servertest.Await(t, c.check, func() bool { return exec.Command(shell[0], append(shell[1:], c.check)...).Run() == nil })
			process := run(t, "cat", "/proc/"+pid+"/status", "/proc/"+pid+"/cmdline")
			ids := strings.Repeat("\t"+c.want, 4)
			if !strings.Contains(process, "Uid:"+ids+"\nGid:"+ids) || strings.Contains(process, "hush") {
				t.Errorf("the server is not user %s, or shows its password:\n%s", c.want, process)
			}
			if status := p.Stop(syscall.SIGTERM); status != 0 {
				t.Errorf("exit status %d:\n%s", status, p.Log)
			}
		})
	}
}
