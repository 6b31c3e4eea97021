package sim

import (
	"net/netip"

	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim/disk"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// This file opens a Cluster's hardware to simulations in other packages.

// The ports of a simulated node.
const (
	HTTPPort  = httpPort
	AdminPort = adminPort
	CQLPort   = cqlPort
)

// NodeSettings returns the settings and the environment with which LaunchNode opens a node.
func NodeSettings(e Env) (node.Config, node.Env) { return nodeConfig(e), nodeEnv(e) }

// Address returns the IP address of a machine.
func (c *Cluster) Address(i int) netip.Addr { return c.machines[i].address }

// Disk returns the disk of a machine.
func (c *Cluster) Disk(i int) *disk.Disk { return c.machines[i].disk }

// Network returns the network between all machines and clients.
func (c *Cluster) Network() *network.Network { return c.net }

// ClientHost boots the machine of a client. Each client needs its own number, below 255.
func (c *Cluster) ClientHost(i int) *network.Host { return c.client(i) }
