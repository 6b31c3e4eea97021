// Package filespace measures a file by the space that it takes on its disk, as du does. That of a
// write-ahead log can be several times its length, because Pebble preallocates logs.
package filespace
