//go:build !unix

package storage

import "errors"

// lockShared fails where a running node cannot be told from a stopped one.
func lockShared(string) (unlock func() error, err error) { return nil, errors.ErrUnsupported }
