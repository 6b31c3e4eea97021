// Package sectors turns the read errors of table files into damage, and lists the files that have them.
//
// A worn disk reports a bad sector as EIO, and btrfs and ZFS report a flipped bit that way. Shared
// storage returns the same error for minutes, and then has every byte again. Nothing here can tell
// these cases apart.
//
// Invariants:
//
//   - A read fails with ErrUnreadable only if EIO repeats at its place, while another read succeeds.
//     The errors of a disk that fails as a whole stay ordinary errors.
//   - Only in the row store is ErrUnreadable also a corruption error of Pebble, which starts a repair.
//     Code that removes data after a corruption error must allow for the error to pass.
//   - A read that succeeds takes no lock: package pebblefs passes on only those that have failed twice.
//
// The package starts no goroutines and never sleeps.
package sectors
