package realnodetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// terminal is the user's side of a pseudoterminal in which a program runs.
type terminal struct {
	t      *testing.T
	master *os.File
	unread string
}

func startInTerminal(t *testing.T, command *exec.Cmd) *terminal {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(err)
	master := os.NewFile(uintptr(fd), "terminal")
	must(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	must(err)
	device, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(err)
	defer device.Close()
	command.Stdin, command.Stdout, command.Stderr = device, device, device
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must(command.Start())
	t.Cleanup(func() {
		command.Process.Kill()
		command.Wait()
		master.Close()
	})
	return &terminal{t: t, master: master}
}

// press types keys, and waits for a text. It returns the output before that text.
func (u *terminal) press(keys, want string) (before string) {
	u.t.Helper()
	u.master.SetDeadline(time.Now().Add(30 * time.Second))
	u.master.WriteString(keys)
	for buffer := make([]byte, 4096); !strings.Contains(u.unread, want); {
		n, err := u.master.Read(buffer)
		if err != nil {
			u.t.Fatalf("after %.80q, want %q, got %q: %v", keys, want, u.unread, err)
		}
		u.unread += strings.ReplaceAll(string(buffer[:n]), "\r", "")
	}
	before, u.unread, _ = strings.Cut(u.unread, want)
	return before
}

func TestClientOnATerminal(t *testing.T) {
	t.Parallel()
	withBothClients(t, func(t *testing.T, program string) {
		p, _ := startStandalone(t)
		script := `return {1, 'é', false, {}, {'a', {2, 3}}, {ok='OK'}, {err='ERR no'}, '', '\\', '\t'}`
		command := clientCommand(t, program, "-p", portOf(p), "eval", script, "0")
		before := startInTerminal(t, command).press("", ` 1) (integer) 1
 2) "\xc3\xa9"
 3) (nil)
 4) (empty array)
 5) 1) "a"
    2) 1) (integer) 2
       2) (integer) 3
 6) OK
 7) (error) ERR no
 8) ""
 9) "\\"
10) "\t"
`)
		if err := command.Wait(); err != nil || before != "" {
			t.Errorf("%v, after %q", err, before)
		}
	})
}

func TestClientPrompt(t *testing.T) {
	t.Parallel()
	p, c := startStandalone(t)
	c.Expect("OK", "CONFIG", "SET", "requirepass", "secret")
	home := t.TempDir()
	start := func() (*exec.Cmd, *terminal) {
		command := clientCommand(t, os.Args[0], "-p", portOf(p))
		command.Env = append(command.Env, "HOME="+home)
		u := startInTerminal(t, command)
		u.press("", p.Address()+"> ")
		return command, u
	}
	const up, ctrlC, ctrlD = "\x1b[A", "\x03", "\x04"
	prompt := "\n" + p.Address() + "[1]> "
	command, u := start()
	u.press("auht secret\r", "> ")
	u.press("auth secret\r", "OK\n"+p.Address()+"> ")
	u.press("sel\t1\r", "OK"+prompt)
	u.press("multi\r", "[1](TX)> ")
	u.press("incr n\r", "[1](TX)> ")
	u.press("exec\r", "1) (integer) 1"+prompt)
	u.press("set n "+strings.Repeat("9", 4200)+"\r", "was not sent. Use -x or a pipe."+prompt)

	u.press("subscribe news\r", "(integer) 1\n")
	c.Expect("1", "PUBLISH", "news", "hello")
	u.press("", `3) "hello"`)
	u.press(ctrlC, prompt)
	u.press("monitor\r", "OK\n")
	c.Expect("seen", "ECHO", "seen")
	u.press("", `"ECHO" "seen"`)
	u.press(ctrlC, prompt)

	// A new connection has the same user and database.
	c.Call("CLIENT", "KILL", "TYPE", "normal")
	c.Expect("PONG", "PING")
	u.press("get n\r", `"1"`+prompt)
	u.press(ctrlD, "\n")
	if err := command.Wait(); err != nil {
		t.Error(err)
	}
	history, _ := os.ReadFile(filepath.Join(home, ".embernode_history"))
	if strings.Contains(string(history), "secret") {
		t.Errorf("the history has the password:\n%s", history)
	}
	_, u = start()
	u.press(up, "get n")
}

func TestProgressShowsOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	p, c := startStandalone(t)
	c.Expect("OK", "MSET", "a", "1", "b", "2")
	shows := func(bar, summary string, args ...string) {
		command := clientCommand(t, os.Args[0], args...)
		command.Args[0] = "embernode"
		u := startInTerminal(t, command)
		u.press("", bar)
		u.press("", summary)
	}
	backup := t.TempDir()
	shows("copying   0%", "Copied the node", "backup", "--dir", p.Dir, t.TempDir())
	shows("downloading", "Backed up 2 keys", "backup-cluster", backup, p.Address())
	shows("(0/2)", "Restored 2 keys", "restore-cluster", "--flush", backup, p.Address())
	if out := subcommandOutput(t, "restore-cluster", "--flush", backup, p.Address()); strings.Contains(out, "\r") {
		t.Errorf("in a pipe: %q", out)
	}
}
