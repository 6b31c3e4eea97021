package credentials

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/dunlindb/dunlin/client"
)

// publish writes a file for the operator into the data directory. Without a text it removes it.
func (s *Issuer) publish(name, text string) error {
	if s.env.Publish == nil {
		return nil
	}
	if err := s.env.Publish(filepath.Join(s.env.DataDir, name), text); err != nil {
		return fmt.Errorf("node: write %s: %w", name, err)
	}
	return nil
}

// WriteFile replaces a file at once, by one that no other account could ever read.
func WriteFile(path, text string) error {
	if text == "" {
		return os.Remove(path)
	}
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path))
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// PublishKey makes those who can read the data directory the node's administrators.
func (s *Issuer) PublishKey(host string, adminPort int, key string) error {
	if net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	at := "http://" + net.JoinHostPort(host, strconv.Itoa(adminPort))
	return errors.Join(s.publish(client.URLFile, at+"\n"), s.publish(client.KeyFile, key+"\n"))
}

// WithdrawKey removes the key that PublishKey wrote.
func (s *Issuer) WithdrawKey() error { return s.publish(client.KeyFile, "") }

// PublishCA is a job that keeps the file of what clients trust as the catalog has it.
func (s *Issuer) PublishCA(context.Context) (idle bool, err error) {
	if a, _ := s.Authority(); a.PEM != s.publishedCA { // an open cluster has none
		if err = s.publish(client.CAFile, a.PEM); err == nil {
			s.publishedCA = a.PEM
		}
	}
	return true, err
}
