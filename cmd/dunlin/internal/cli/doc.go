// Package cli has the conventions that all commands follow:
//
//   - Which node a command talks to, and as whom: HTTPFlag, AdminFlag and NodeFlag.
//   - What it asks of the replicas: consistency levels and ConditionFlags.
//   - Where its input comes from, and how its result is printed: OpenInput and OutputFlag.
//   - How it ends: signals, and the errors and exit codes of Usage, Reported and ExitCode.
//
// It knows no command, and does not import the node. What only some subjects share has a package of its own.
package cli
