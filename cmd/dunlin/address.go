package main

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
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/dev"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/portprobe"
	"github.com/dunlindb/dunlin/internal/input/literal"
)

// nodeFlag is --node and DUNLIN_NODE: the addresses of nodes, whichever port a command needs.
type nodeFlag struct {
	value string
	flags *pflag.FlagSet // nil: the flag belongs to no command
}

func (n *nodeFlag) add(cmd *cobra.Command) {
	n.flags = cmd.Flags()
	n.flags.StringVar(&n.value, "node", "", "`ADDRESS` of a node: HOST, HOST:PORT or a URL, or several with commas (default: $"+client.NodeVariable+", or 127.0.0.1)")
}

// given reports whether a flag of the command is on the command line.
func (n *nodeFlag) given(flag string) bool { return n.flags != nil && n.flags.Changed(flag) }

// addresses returns the nodes with the port of one service, named by its default. It returns nil
// if neither the flag nor the variable is set.
func (n *nodeFlag) addresses(service int, login client.Login) ([]address, error) {
	all, err := n.parse(service, login)
	var probes sync.WaitGroup
	for i, a := range all {
		probes.Go(func() {
			if a.move != nil && portprobe.Probe(context.Background(), a.hostPort, a.move.If) == portprobe.Confirmed {
				all[i] = address{hostPort: a.move.To, tls: a.tls}
			}
		})
	}
	probes.Wait()
	return all, err
}

// parse is addresses without the probes.
func (n *nodeFlag) parse(service int, login client.Login) (all []address, err error) {
	source, list := "--node", n.value
	if !n.given("node") {
		source, list = client.NodeVariable, os.Getenv(client.NodeVariable)
		if list == "" {
			return nil, nil
		}
	}
	for text := range strings.SplitSeq(list, ",") {
		text = strings.TrimSpace(text)
		// An @ may follow a password, which parseAddress refuses without showing it.
		if err := literal.CheckValue(text); err != nil && !strings.Contains(list, "@") {
			return nil, misread(source, list, err)
		}
		a, err := parseAddress(text, service, login)
		if err != nil {
			return nil, fmt.Errorf("%s: %w: give HOST, HOST:PORT or a URL such as https://10.0.0.1:7480", source, err)
		}
		all = append(all, a)
	}
	return all, nil
}

// urls is addresses for the HTTP and admin ports.
func (n *nodeFlag) urls(service int, login client.Login) (urls []string, err error) {
	all, err := n.addresses(service, login)
	for _, a := range all {
		urls = append(urls, a.url())
	}
	return urls, err
}

// address is one port of a node.
type address struct {
	hostPort string
	tls      bool
	move     *portprobe.Move // nil: the port needs no probe
}

func (a address) url() string {
	if a.tls {
		return "https://" + a.hostPort
	}
	return "http://" + a.hostPort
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
	a.tls = u.Scheme == "https" || u.Scheme == "" && (len(login.CA) > 0 || login.NeedsTLS(u.Hostname()))
	return a, nil
}

// probedPorts are the default ports that lead to a node's other ports only after a probe. Users
// also pick these numbers to forward a second cluster, when the first has 7480.
var probedPorts = map[int]portprobe.Listener{
	defaultInternodePort: portprobe.Internode,
	defaultGossipPort:    portprobe.Gossip,
	defaultAdminPort:     portprobe.Admin,
	defaultCQLPort:       portprobe.CQL,
}

// addressFor finds a service's port from any default port of the same node. Where the nodes of
// "dunlin dev" share an address, all ports of a node have the same offset. Any other port is used
// as it is: a guess could reach another cluster on that host.
func addressFor(service int, host string, given int) address {
	at := func(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
	if offset := given - defaultHTTPPort; dev.IsPortOffset(offset) {
		return address{hostPort: at(service + offset)}
	}
	for base, listener := range probedPorts {
		if offset := given - base; base != service && dev.IsPortOffset(offset) {
			return address{hostPort: at(given), move: &portprobe.Move{If: listener, To: at(service + offset)}}
		}
	}
	return address{hostPort: at(given)}
}
