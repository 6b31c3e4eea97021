//go:build !linux && !darwin

package machine

import "errors"

func systemMemory() (int64, error) { return 0, errors.ErrUnsupported }
