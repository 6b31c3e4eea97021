// Package headroom stops a generated load before a size limit would delete real data for it (ADR 94).
//
// Each second a Guard asks the nodes' HTTP ports whether any table has a size limit (ask.go). Only if
// one has, it reads all members' disks from an admin port. So a load on a cluster without a limit needs
// neither an admin port nor an administrator.
//
// The room on the fullest disk becomes an allowance of bytes (room.go), on which each write draws. A
// fast load therefore cannot pass the limit between two checks.
//
// The estimate errs toward stopping early: it counts all of a volume that is not free, although the
// limit leaves out logs and unsealed rows, and it lets each write take space on every member.
package headroom
