//go:build !linux && !darwin

package machine

import "errors"

// Volume returns the size in bytes of the file system that holds dir.
func Volume(string) (int64, error) { return 0, errors.ErrUnsupported }
