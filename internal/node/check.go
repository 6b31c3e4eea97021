package node

import (
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/storage"
)

// CheckFiles reads the certificate and the join token that the settings name, as a node would.
func (c Config) CheckFiles() error {
	var errs []error
	if c.JoinTokenFile != "" {
		_, _, err := c.joinToken(storage.DefaultFS()).Read()
		errs = append(errs, err)
	}
	if c.TLS.CertFile != "" {
		_, err := certs.New(certs.Config{CertFile: c.TLS.CertFile, KeyFile: c.TLS.KeyFile},
			certs.Env{Now: time.Now, Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// validateComponents reports settings that are valid alone, but that a component would refuse
// when the node opens.
func (c Config) validateComponents() error {
	return errors.Join(c.storage().Validate(), c.transport().Validate(), c.coordinator().Validate())
}
