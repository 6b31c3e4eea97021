//go:build !unix

package cli

// foreign reports whether a path may be another account's, which cannot be told here.
func foreign(string) bool { return true }
