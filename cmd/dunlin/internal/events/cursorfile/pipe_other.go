//go:build !linux

package cursorfile

import "os"

// inspect reports an empty pipe with a reader: only Linux is known to tell the writer otherwise.
func inspect(*os.File) (unread int, closed bool, err error) { return 0, false, nil }
