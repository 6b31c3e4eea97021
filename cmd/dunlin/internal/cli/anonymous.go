package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// ResolveAnonymous picks a node for a request that needs no login. The login has only the CA.
//
// If a data directory chooses the node, no other node on this machine can respond in its place, and
// the variables of a login are not read: a container may name a CA that its node has yet to write.
func (a *AdminFlag) ResolveAnonymous() (url string, login client.Login, err error) {
	dir, err := a.chosenDir()
	if err != nil {
		return "", login, err
	}
	if dir == "" {
		url, login, _, err = a.Resolve()
		return url, client.Login{CA: login.CA}, err
	}
	published, err := os.ReadFile(filepath.Join(dir, client.URLFile))
	if err != nil {
		return "", login, fmt.Errorf("no node is running in %s, or this account cannot read it: %w", dir, err)
	}
	return strings.TrimSpace(string(published)), login, nil
}

// chosenDir is the data directory that chooses the node. It is empty if an address does, or nothing.
func (a *AdminFlag) chosenDir() (string, error) {
	switch {
	case a.url != "", a.node.Given("node"), a.UsesNodeVariable():
		return "", nil
	case a.Dir != "":
		return a.Dir, nil
	}
	return pathFromEnvironment(dataDirVariable)
}
