package shell

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

const (
	connectTimeout = 10 * time.Second
	answerTimeout  = 5 * time.Minute // only for a node that hangs: others say when time is up
)

// Nodes is where a shell connects to, and as whom.
type Nodes struct {
	Hosts []string
	Port  int // of those that name none
	Login client.Login
	TLS   bool // even if Login does not call for it
}

// Dial connects to the first node that answers.
func (n *Nodes) Dial(ctx context.Context) (conn *driver.Conn, failures error) {
	for _, address := range n.Hosts {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			host, port = strings.Trim(address, "[]"), strconv.Itoa(n.Port)
		}
		if conn, err = n.dial(ctx, host, port); err == nil {
			return conn, nil
		}
		if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Code == wire.CodeBadCredentials {
			if n.Login.User == "" {
				return nil, fmt.Errorf("this cluster requires authentication: set %s, %s and %s", client.UserVariable, client.PasswordVariable, client.CAVariable)
			}
			return nil, err
		}
		failures = errors.Join(failures, fmt.Errorf("connect to %s: %w", address, err))
	}
	return nil, failures
}

func (n *Nodes) dial(ctx context.Context, host, port string) (*driver.Conn, error) {
	resolver.System.Await(ctx, host)
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	trust, err := nodehttp.Login(n.Login).Trust()
	if err != nil {
		return nil, err
	}
	pool := trust.Pool(host)
	dial := pool.DialContext
	if n.TLS || n.Login.CA != nil || n.Login.NeedsTLS(host) {
		dial = pool.DialTLSContext
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, err
	}
	return driver.Connect(ctx, conn, driver.Options{User: n.Login.User, Password: n.Login.Password, Startup: wire.Startup{"DRIVER_NAME": "dunlin cql"}})
}
