package portprobe

// Nodes of "dunlin dev" that share an address add an offset to all their default ports.
const (
	Step    = 10 // the distance between the ports of two nodes
	Offsets = 50 // how many offsets there are
)

// IsOffset reports whether a node's ports may be that far above the default ones.
func IsOffset(offset int) bool {
	return offset >= 0 && offset < Offsets*Step && offset%Step == 0
}
