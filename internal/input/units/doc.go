// Package units parses and formats the sizes, durations and percentages that people type in
// settings, flags and query parameters. It also writes the sizes, counts and ids in reports.
//
// A spelling with more than one common meaning, such as 1,5G or 3M for a duration, is refused.
// Errors say what to give instead. They do not repeat the text or name the setting: the caller does.
package units
