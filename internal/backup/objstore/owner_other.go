//go:build !unix

package objstore

import "os"

// handOver does nothing where files inherit their permissions.
func (d Dir) handOver(*os.File, string) {}
