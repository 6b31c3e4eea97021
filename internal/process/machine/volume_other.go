//go:build !linux && !darwin

package machine

import "errors"

// Volume returns the size and the free bytes of the file system that holds dir.
func Volume(string) (size, free int64, err error) { return 0, 0, errors.ErrUnsupported }
