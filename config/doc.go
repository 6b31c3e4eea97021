// Package config turns a YAML file, DUNLIN_ environment variables and
// command-line flags into a validated node.Config, in that order of growing
// precedence: flags win over the environment, which wins over the file.
//
// Every setting is one row of the table in settings.go: its key, its default,
// what it means, and where its value goes. The flags, the environment names and
// dunlin.example.yaml all come from that table, and a test keeps the example
// equal to it. Unknown keys and bad values are refused with the key's name.
//
// Explain also says where each value came from, Check looks at what the settings
// name on this machine, and a Reloader applies a changed file to a running node.
//
// The package is the only user of viper.
package config
