package connect

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/internal/server/config"
)

// Flags say where a node is, and how to log in.
type Flags struct {
	Host     string            `name:"host" placeholder:"HOST" help:"Host of any node of the cluster. Default: 127.0.0.1."`
	Port     config.PortNumber `name:"port" short:"p" placeholder:"PORT" help:"Client port or primary port of that node. Default: 6379."`
	Socket   string            `name:"socket" short:"s" placeholder:"PATH" help:"Unix socket of that node, in place of host and port."`
	URL      string            `name:"url" short:"u" placeholder:"URL" help:"redis://USER:PASSWORD@HOST:PORT/DB, or rediss:// for TLS."`
	User     string            `name:"user" placeholder:"NAME" help:"ACL user name. Requires a password."`
	Password *string           `name:"pass" short:"a" placeholder:"PASSWORD" help:"Prefer $REDISCLI_AUTH, which other users cannot see."`
	TLS      bool              `name:"tls" help:"Connect with TLS."`
	CACert   string            `name:"cacert" placeholder:"FILE" help:"CA certificates for verifying the nodes. Default: the system's."`
	Cert     string            `name:"cert" placeholder:"FILE" help:"Client certificate."`
	Key      string            `name:"key" placeholder:"FILE" help:"Private key of the client certificate."`
	SNI      string            `name:"sni" placeholder:"NAME" help:"Name that the nodes' certificates must match. Default: any name."`
	Insecure bool              `name:"insecure" help:"Do not verify the nodes' certificates."`

	NoAuthWarning bool `name:"no-auth-warning" help:"Do not warn about a password on the command line."`

	// given holds the names of the flags on the command line, in order.
	given []string
}

// CheckGiven takes the names of the flags on the command line, in order. It refuses an empty
// address, because that usually comes from an unset variable, and the default would be another
// server.
func (f *Flags) CheckGiven(given []string) error {
	f.given = given
	f.URL = strings.Trim(f.URL, " \t\r\n\ufeff") // as read from a file that was saved on Windows
	for _, name := range given {
		switch {
		case name == "host" && f.Host == "", name == "socket" && f.Socket == "", name == "url" && f.URL == "":
			return fmt.Errorf("--%s is empty", name)
		case name == "port" && f.Port == 0 && f.Socket == "" && f.URL == "":
			return errors.New("--port is 0")
		}
	}
	return nil
}

// Address returns the address of the first node to contact, or the path of its socket.
func (f *Flags) Address() string {
	return cmp.Or(f.Socket, net.JoinHostPort(cmp.Or(f.Host, "127.0.0.1"), strconv.Itoa(int(cmp.Or(f.Port, 6379)))))
}

// ApplyURL fills in the flags that are not set from the URL, and returns its database. An error
// never quotes the URL, which may have a password.
//
// It does not use url.Parse, because redis-cli accepts characters such as / and # in a password.
func (f *Flags) ApplyURL() (database int, err error) {
	if f.URL == "" {
		return 0, nil
	}
	scheme, rest, _ := strings.Cut(f.URL, "://")
	switch strings.ToLower(scheme) {
	case "redis", "valkey":
	case "rediss", "valkeys":
		f.TLS = true
	default:
		return 0, errors.New("the URL must begin with redis://, rediss://, valkey:// or valkeys://")
	}
	hadPassword := f.Password != nil
	if credentials, address, found := strings.CutLast(rest, "@"); found {
		if err := f.applyCredentials(credentials); err != nil {
			return 0, err
		}
		rest = address
	}
	rest, _, _ = strings.Cut(rest, "?") // options of a client library
	address, path, _ := strings.Cut(rest, "/")
	host, portText, err := net.SplitHostPort(address)
	if err != nil { // there is no port
		host = strings.Trim(address, "[]")
	}
	var port config.PortNumber
	if portText != "" && port.UnmarshalText([]byte(portText)) != nil {
		return 0, errors.New("the URL has an invalid port")
	}
	if address == ":" && f.Host == "" && f.Port == 0 && f.Socket == "" { // as in $HOST:$PORT
		return 0, errors.New("the URL's host and port are empty")
	}
	if usesPassword := !hadPassword && f.Password != nil && *f.Password != ""; usesPassword {
		if flag := f.earlierConflict(host, port); flag != "" {
			return 0, fmt.Errorf("--%s and the URL after it name different servers, and the URL has a password: give only one", flag)
		}
	}
	f.Host, f.Port = cmp.Or(f.Host, host), cmp.Or(f.Port, port)
	if database, err = strconv.Atoi(cmp.Or(path, "0")); err != nil {
		return 0, errors.New("the URL's path is not the number of a database")
	}
	return database, nil
}

// earlierConflict returns the name of a flag before the URL that contradicts its host or port, or
// "". redis-cli would use the URL's server then. Only a flag after the URL clearly means to change
// it. A socket always wins, also in redis-cli.
func (f *Flags) earlierConflict(host string, port config.PortNumber) string {
	switch {
	case f.Socket != "":
		return ""
	case host != "" && canonicalHost(host) != canonicalHost(f.Host) && f.precedesURL("host"):
		return "host"
	case port != 0 && f.Port != 0 && port != f.Port && f.precedesURL("port"):
		return "port"
	}
	return ""
}

func canonicalHost(host string) string {
	if strings.EqualFold(host, "localhost") {
		return "127.0.0.1"
	}
	return strings.ToLower(host)
}

// precedesURL reports whether a flag is given, but not after the URL.
func (f *Flags) precedesURL(flag string) bool {
	afterURL := true
	for _, name := range slices.Backward(f.given) {
		if name == flag {
			return !afterURL
		}
		afterURL = afterURL && name != "url"
	}
	return false
}

// applyCredentials applies USER:PASSWORD or, as redis-cli does, a password alone.
func (f *Flags) applyCredentials(text string) error {
	user, password, hasUser := strings.Cut(text, ":")
	if !hasUser {
		user, password = "", text
	}
	user, userErr := url.PathUnescape(user)
	password, passwordErr := url.PathUnescape(password)
	if userErr != nil || passwordErr != nil {
		return errors.New("the URL's user or password has an invalid escape: write % as %25")
	}
	f.User, f.Password = cmp.Or(f.User, user), cmp.Or(f.Password, &password)
	return nil
}

// UsePasswordIn takes the password from an environment variable, unless there is one already.
func (f *Flags) UsePasswordIn(variable string) {
	if password := os.Getenv(variable); f.Password == nil && password != "" {
		f.Password = &password
	}
}
