package commands

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/bench/internal/server"
)

// session is the connections to one server while it has one dataset.
type session struct {
	server *server.Server
	// main runs the rows, and probe measures the stalls.
	main, probe *connection
	// others are the connections that the prefix "clients" has opened.
	others []*connection
	// blocked is set if they wait in a blocking command, and so have not subscribed.
	blocked   bool
	variables map[string]string
	// elements is $n, and runs is the number of runs before the current batch.
	elements, runs int
}

func openSession(ctx context.Context, s *server.Server, elements int) (*session, error) {
	main, err := dial(ctx, s.Port)
	if err != nil {
		return nil, err
	}
	probe, err := dial(ctx, s.Port)
	if err != nil {
		main.close()
		return nil, err
	}
	return &session{server: s, main: main, probe: probe, variables: scripts(), elements: elements}, nil
}

func (s *session) close() {
	for _, c := range append(s.others, s.main, s.probe) {
		c.close()
	}
}

// run runs the steps a number of times.
func (s *session) run(ctx context.Context, steps []step, times int) error {
	for _, st := range steps {
		var err error
		switch st.prefix {
		case "clients":
			err = s.connect(ctx, st)
		case "let":
			s.variables[st.variable], err = s.main.exchange(s.appendCommand(nil, st.words, 0, 0))
		default:
			_, err = s.main.exchange(s.encode([]step{st}, times))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", st.words[0], err)
		}
	}
	return nil
}

// hundredth returns the count for the prefixes "hundredth" and "clients".
func (s *session) hundredth() int { return max(s.elements/100, 10) }

func (s *session) connect(ctx context.Context, st step) error {
	s.blocked = st.words[0] != "SUBSCRIBE"
	for client := 1; client <= s.hundredth(); client++ {
		c, err := dial(ctx, s.server.Port)
		if err != nil {
			return err
		}
		s.others = append(s.others, c)
		// The round trip keeps the connections from overflowing the server's backlog.
		if _, err := c.exchange(nil); err != nil {
			return err
		}
		if _, err := c.socket.Write(s.appendCommand(nil, st.words, 0, client)); err != nil {
			return err
		}
	}
	return nil
}

// encode returns the requests for a batch.
func (s *session) encode(steps []step, times int) (requests []byte) {
	for run := range times {
		for _, st := range steps {
			count := 1
			switch st.prefix {
			case "each":
				count = s.elements
			case "hundredth":
				count = s.hundredth()
			}
			for element := 1; element <= count; element++ {
				requests = s.appendCommand(requests, st.words, run, element)
			}
		}
	}
	return requests
}

func (s *session) appendCommand(to []byte, words []string, run, element int) []byte {
	to = appendHeader(to, '*', len(words))
	for _, word := range words {
		word = os.Expand(word, func(name string) string { return s.variable(name, run, element) })
		to = append(append(appendHeader(to, '$', len(word)), word...), "\r\n"...)
	}
	return to
}

func appendHeader(to []byte, kind byte, length int) []byte {
	return append(strconv.AppendInt(append(to, kind), int64(length), 10), "\r\n"...)
}

func (s *session) variable(name string, run, element int) string {
	switch name {
	case "n":
		return strconv.Itoa(s.elements)
	case "h":
		return strconv.Itoa(s.elements / 2)
	case "e":
		return strconv.Itoa(element)
	case "x":
		return "10." + strconv.FormatInt(100_000+int64(element)*7919%99_991, 10)[1:]
	case "y":
		return "50." + strconv.FormatInt(100_000+int64(element)*int64(element)*31%99_989, 10)[1:]
	case "r":
		return strconv.FormatInt(int64(s.runs+run)*7919%int64(s.elements)+1, 10)
	case "i":
		return strconv.Itoa(run)
	case "u":
		return strconv.Itoa(s.runs + run)
	case "numbered":
		return strings.ReplaceAll(s.variables[name], "$e", strconv.Itoa(element))
	}
	return s.variables[name]
}

// connection sends pipelines. It skips the replies without building them, which would take longer
// than most commands.
type connection struct {
	socket net.Conn
	reader *bufio.Reader
	// detach undoes the closing of the socket at the end of the context.
	detach func() bool
}

func dial(ctx context.Context, port int) (*connection, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		return nil, err
	}
	detach := context.AfterFunc(ctx, func() { socket.Close() })
	return &connection{socket: socket, reader: bufio.NewReaderSize(socket, 16<<10), detach: detach}, nil
}

func (c *connection) close() {
	c.detach()
	c.socket.Close()
}

// refusal is an error reply.
type refusal string

func (r refusal) Error() string { return string(r) }

// endMark is echoed after each pipeline, because pushes make the number of replies unknown.
const endMark = "end-of-the-pipeline"

// exchange sends requests and reads all replies. It returns the last bulk string, and the first
// error reply as a refusal.
func (c *connection) exchange(requests []byte) (string, error) {
	written := make(chan error, 1)
	go func() { // a server may stop reading until its replies are read
		_, err := c.socket.Write(append(requests, "ECHO "+endMark+"\r\n"...))
		written <- err
	}()
	var last, bulk []byte
	var refused error
	for {
		line, err := c.reader.ReadSlice('\n')
		if err != nil {
			return "", err
		}
		if line[0] == '-' && refused == nil {
			refused = refusal(strings.TrimSpace(string(line[1:])))
		}
		if line[0] != '$' && line[0] != '=' || line[1] == '-' {
			continue
		}
		size, err := strconv.Atoi(string(line[1 : len(line)-2]))
		if err != nil {
			return "", err
		}
		bulk = append(bulk[:0], make([]byte, size+2)...)
		if _, err := io.ReadFull(c.reader, bulk); err != nil {
			return "", err
		}
		if bulk = bulk[:size]; string(bulk) == endMark {
			return string(last), errors.Join(<-written, refused)
		}
		last, bulk = bulk, last
	}
}
