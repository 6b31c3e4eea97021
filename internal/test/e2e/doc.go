// Package e2e has the end-to-end tests of the shipped binary: real processes on loopback
// addresses, real disks, and kill -9.
//
// There are few of these tests, because the simulator shows the same things under
// far more schedules; what they add is the process: signals, sockets, exit codes,
// the command line. The binary is built once. Nodes get their addresses from package
// loopback, so that a run can share a machine with other runs and a development cluster.
// Partitions and the manual's commands have networks of their own, in namespaces, where that is allowed.
//
// Tests run side by side unless they say why not, and -parallel limits how many.
// So a test passes variables to its commands, and does not call t.Setenv.
//
// Nothing here asserts times on a wall clock beyond generous deadlines. Linux only:
// other systems have one loopback address. The short run keeps the loss of nodes.
package e2e
