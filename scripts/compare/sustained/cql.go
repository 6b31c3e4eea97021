package main

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/cql/driver"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// cqlNode keeps a connection to a node across the node's restarts.
type cqlNode struct {
	host string

	mu      sync.Mutex // guards session; held while connecting, so that all callers share one attempt
	session *cqlSession
}

type cqlSession struct {
	*driver.Conn
	prepared [len(statements)]*wire.Prepared
}

func dial(ctx context.Context, host string) (*driver.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", host+":9042")
	if err != nil {
		return nil, err
	}
	return driver.Connect(ctx, conn, driver.Options{})
}

// connect returns the session, after replacing it if it is the broken one.
func (n *cqlNode) connect(ctx context.Context, broken *cqlSession) (*cqlSession, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.session != nil && n.session != broken {
		return n.session, nil
	}
	if n.session != nil {
		n.session.Close()
		n.session = nil
	}
	conn, err := dial(ctx, n.host)
	if err != nil {
		return nil, err
	}
	s := &cqlSession{Conn: conn}
	for i, text := range statements {
		if s.prepared[i], err = conn.Prepare(ctx, text); err != nil {
			conn.Close()
			return nil, err
		}
	}
	n.session = s
	return s, nil
}

// retry repeats a request for up to a minute. All of this load's are idempotent.
func (n *cqlNode) retry(ctx context.Context, do func(*cqlSession) error) error {
	var broken *cqlSession
	for began := time.Now(); ; {
		s, err := n.connect(ctx, broken)
		if err == nil {
			err = do(s)
		}
		if err == nil || time.Since(began) > time.Minute {
			return err
		}
		if _, refused := errors.AsType[*wire.Error](err); !refused {
			broken = s
		}
		if ended := servers.Sleep(ctx, 20*time.Millisecond); ended != nil {
			return errors.Join(ended, err)
		}
	}
}
