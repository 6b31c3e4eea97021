package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/portprobe"
	"github.com/dunlindb/dunlin/internal/input/literal"
)

// NodeFlag is --node and DUNLIN_NODE: the addresses of nodes, whichever port a command needs.
type NodeFlag struct {
	value string
	flags *pflag.FlagSet // nil: the flag belongs to no command
}

// Add registers the flag on a command.
func (n *NodeFlag) Add(cmd *cobra.Command) {
	n.flags = cmd.Flags()
	n.flags.StringVar(&n.value, "node", "", "`ADDRESS` of a node: HOST, HOST:PORT or a URL, or several with commas (default: $"+client.NodeVariable+", or 127.0.0.1)")
}

// Given reports whether a flag of the command is on the command line.
func (n *NodeFlag) Given(flag string) bool { return n.flags != nil && n.flags.Changed(flag) }

// Addresses returns the nodes with the port of one service, named by its default. It returns nil
// if neither the flag nor the variable is set.
func (n *NodeFlag) Addresses(service int, login client.Login) ([]address, error) {
	all, err := n.parse(service, login)
	var probes sync.WaitGroup
	for i, a := range all {
		probes.Go(func() {
			if a.move != nil && portprobe.Probe(context.Background(), a.HostPort, a.move.If) == portprobe.Confirmed {
				all[i] = address{HostPort: a.move.To, TLS: a.TLS}
			}
		})
	}
	probes.Wait()
	return all, err
}

// parse is Addresses without the probes.
func (n *NodeFlag) parse(service int, login client.Login) (all []address, err error) {
	source, list := "--node", n.value
	if !n.Given("node") {
		source, list = client.NodeVariable, os.Getenv(client.NodeVariable)
		if list == "" {
			return nil, nil
		}
	}
	for text := range strings.SplitSeq(list, ",") {
		text = strings.TrimSpace(text)
		// An @ may follow a password, which parseAddress refuses without showing it.
		if err := literal.CheckValue(text); err != nil && !strings.Contains(list, "@") {
			return nil, Misread(source, list, err)
		}
		a, err := parseAddress(text, service, login)
		if err != nil {
			return nil, fmt.Errorf("%s: %w: give HOST, HOST:PORT or a URL such as https://10.0.0.1:7480", source, err)
		}
		all = append(all, a)
	}
	return all, nil
}

// URLs is Addresses for the HTTP and admin ports.
func (n *NodeFlag) URLs(service int, login client.Login) (urls []string, err error) {
	all, err := n.Addresses(service, login)
	for _, a := range all {
		urls = append(urls, a.url())
	}
	return urls, err
}

// Address is one port of a node.
type address struct {
	HostPort string
	TLS      bool
	move     *portprobe.Move // nil: the port needs no probe
}

func (a address) url() string {
	if a.TLS {
		return "https://" + a.HostPort
	}
	return "http://" + a.HostPort
}

func parseAddress(text string, service int, login client.Login) (address, error) {
	if strings.Contains(text, "@") { // not quoted: it may hold a password
		return address{}, errors.New("credentials belong in DUNLIN_USER and DUNLIN_PASSWORD, not in the address")
	}
	whole := text
	if ip, err := netip.ParseAddr(text); err == nil && ip.Is6() {
		whole = "[" + text + "]"
	}
	if !strings.Contains(whole, "://") {
		whole = "//" + whole
	}
	u, err := url.Parse(whole)
	if err != nil || u.Hostname() == "" || !slices.Contains([]string{"", "http", "https"}, u.Scheme) ||
		strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		return address{}, fmt.Errorf("%q is not a valid address", text)
	}
	port := service
	if u.Port() != "" {
		given, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || given == 0 {
			return address{}, fmt.Errorf("%q has an invalid port", text)
		}
		port = int(given)
	}
	a := addressFor(service, u.Hostname(), port)
	a.TLS = u.Scheme == "https" || u.Scheme == "" && (len(login.CA) > 0 || login.NeedsTLS(u.Hostname()))
	return a, nil
}

// probedPorts are the default ports that lead to a node's other ports only after a probe. Users
// also pick these numbers to forward a second cluster, when the first has 7480.
var probedPorts = map[int]portprobe.Listener{
	DefaultInternodePort: portprobe.Internode,
	DefaultGossipPort:    portprobe.Gossip,
	DefaultAdminPort:     portprobe.Admin,
	DefaultCQLPort:       portprobe.CQL,
}

// addressFor finds a service's port from any default port of the same node. Where the nodes of
// "dunlin dev" share an address, all ports of a node have the same offset. Any other port is used
// as it is: a guess could reach another cluster on that host.
func addressFor(service int, host string, given int) address {
	at := func(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
	if offset := given - DefaultHTTPPort; portprobe.IsOffset(offset) {
		return address{HostPort: at(service + offset)}
	}
	for base, listener := range probedPorts {
		if offset := given - base; base != service && portprobe.IsOffset(offset) {
			return address{HostPort: at(given), move: &portprobe.Move{If: listener, To: at(service + offset)}}
		}
	}
	return address{HostPort: at(given)}
}

// AdminPortsBeside returns the admin ports of the nodes whose HTTP ports have default numbers.
func AdminPortsBeside(urls []string, login client.Login) (ports []string) {
	for _, url := range urls {
		a, err := parseAddress(url, DefaultAdminPort, login)
		if err == nil && !slices.Contains(urls, a.url()) {
			ports = append(ports, a.url())
		}
	}
	return ports
}
