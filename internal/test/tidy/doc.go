// Package tidy is the project's linter: rules for layering and style, run as tests.
//
// A rule that nobody runs is met only in part, so every rule that matters is
// checked on each build: which package may import which (layers), who may use
// which library, that packages say what they are, and that nothing keeps global
// state. The tests parse the source, and run none of it. Further tests check the
// manual's links, and that no suite is empty. None needs a network.
//
// When a rule fights you, change the design and record why in docs/adr; the
// table in layertable_test.go is the one place where layers are written down.
package tidy
