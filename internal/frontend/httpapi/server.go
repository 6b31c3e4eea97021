package httpapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// Server returns an http.Server for the frontend: HTTP/1.1, and HTTP/2 without
// TLS for clients that know that it is spoken (prior knowledge).
func (a *API) Server() *http.Server {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	return &http.Server{
		Handler: a,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return login.ConnContext(bounds.ConnContext(ctx, c))
		},
		Protocols:         protocols,
		ReadHeaderTimeout: headerTimeout,
		// Each answer sets a nearer deadline when it begins (bulk: with every
		// piece); this one makes net/http set the connection's anew for a request.
		WriteTimeout:   maxTimeout + bodyTimeout + answerTimeout,
		IdleTimeout:    idleTimeout,
		MaxHeaderBytes: 64<<10 + 8*a.cfg.KeyBytes, // names, escaped, and a cursor
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams:          256,
			MaxReceiveBufferPerConnection: 1 << 20,
			MaxReceiveBufferPerStream:     256 << 10,
			SendPingTimeout:               30 * time.Second,
			PingTimeout:                   15 * time.Second,
		},
		ErrorLog: slog.NewLogLogger(a.env.Logger.Handler(), slog.LevelDebug),
	}
}

// Drain makes every further response ask its client to close the connection, so that clients
// reconnect elsewhere before the server stops. Idle connections stay open: closing one would race
// with its client's next request.
func (a *API) Drain() { a.draining.Store(true) }

// Run serves connections of l until ctx ends. Then it refuses new ones, lets bulk
// requests and readers of events end with what they have, waits for the rest up to Config.StopTimeout,
// and returns. It may be called once.
func (a *API) Run(ctx context.Context, l net.Listener) error {
	a.workers.Open()
	defer a.workers.Close()
	server := a.Server()
	served := make(chan error, 1)
	go func() { served <- server.Serve(a.connections.Listen(l)) }()
	defer a.tails.Wait()
	select {
	case err := <-served:
		a.tails.Stop()
		return fmt.Errorf("httpapi: serve %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	a.bulk.Stop()
	a.tails.Stop()
	// Short queries finish. The others fail in time for their clients to hear why.
	defer time.AfterFunc(a.cfg.StopTimeout/3, a.searches.stop).Stop()
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.cfg.StopTimeout)
	defer cancel()
	err := server.Shutdown(drain)
	if err != nil {
		err = errors.Join(fmt.Errorf("httpapi: requests are still in flight after %s: %w", a.cfg.StopTimeout, err), server.Close())
	}
	<-served
	return err
}
