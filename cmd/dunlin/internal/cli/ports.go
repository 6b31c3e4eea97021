package cli

// The default ports of a node.
const (
	DefaultHTTPPort      = 7480
	DefaultInternodePort = 7481
	DefaultGossipPort    = 7482
	DefaultAdminPort     = 7483
	DefaultCQLPort       = 9042
)
