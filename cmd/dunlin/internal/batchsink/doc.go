// Package batchsink passes the batches of "dunlin group consume" to a command, or to standard output.
//
//	sink.go      a batch's way, and the failures that end the worker
//	command.go   one run of the command
//	shell.go     the shell of a script, which must hide no failure
//	verdict.go   the exit codes that the user has given a meaning
//	input.go     its standard input, which is complete before the command starts
//	relay.go     its output, where the worker has to read it
//	output.go    the worker's own standard output and standard error
//	process_*.go how a command ends with its worker, which only Linux can promise
//
// A failure is either the batch's, which may lead to a dead letter, or fatal: the command cannot
// run, it leaves input unread, or standard output is closed. With dead letters, so is a timeout
// behind a blocked output. A fatal failure ends the context of the worker before Handle returns, so
// the worker never counts it against an event.
//
// Two kinds of goroutines may last until the process exits: a write to an output that nobody reads,
// and the relay of a process that a command has left behind.
package batchsink
