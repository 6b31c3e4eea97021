// Package sickfs is a file system in memory that real processes can use, through FUSE. Its
// operations can hang, be slow or fail, and a power loss takes what was not synced. Mounting it
// needs Linux and root.
//
// The simulator's disks lie above Pebble's file system interface. This one lies below the system
// calls, so it also judges the code that the simulator replaces: locks, preallocation, syncs of
// directories, and files that are written with package os.
//
// The file system keeps no more than POSIX promises. The sync of a file keeps its content, but not
// its name, for which the directory must be synced. A rename within one directory is atomic.
package sickfs
