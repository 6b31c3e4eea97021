//go:build !unix

package soak

import (
	"errors"
	"os"
)

func tryLock(*os.File) (bool, error) {
	return false, errors.New("this system cannot lock a ledger: run the command on Linux or macOS")
}
