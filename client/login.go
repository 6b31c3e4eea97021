package client

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
)

// Login is what a client needs for a protected cluster. The zero value does for an open one.
type Login struct {
	User, Password string
	// CA is whom to trust, in PEM, as "dunlin ca" prints it; nil: whom the system trusts.
	CA []byte
	// Insecure lets the password cross the network without TLS.
	Insecure bool
	// CASource is the file that CA was read from, if any. After a certificate error, a client reads
	// that file again, and so follows a rotation. Clear CASource to trust nothing but CA.
	CASource string
}

// LoginFromEnvironment finds a login as the command dunlin does.
func LoginFromEnvironment() (l Login, err error) {
	l.User, l.Password = os.Getenv(UserVariable), os.Getenv(PasswordVariable)
	l.Insecure, _ = strconv.ParseBool(os.Getenv("DUNLIN_INSECURE")) // anything else is no
	if (l.User == "") != (l.Password == "") {
		return l, fmt.Errorf("client: set both %s and %s, or neither", UserVariable, PasswordVariable)
	}
	if file := os.Getenv(CAVariable); file != "" {
		if l.CA, err = os.ReadFile(file); err != nil {
			return l, fmt.Errorf("client: %s: %w", CAVariable, err)
		}
		l.CASource = file
		if absolute, err := filepath.Abs(file); err == nil { // the program may change its directory
			l.CASource = absolute
		}
	}
	return l, nil
}

// Transport makes connections that trust CA, and keeps them. It does not read CASource.
func (l *Login) Transport() (*http.Transport, error) {
	trust, err := nodehttp.Login(*l).Trust()
	if err != nil {
		return nil, err
	}
	return trust.FixedPool(), nil
}

// NeedsTLS reports whether there is a secret that must not go to a host in the clear.
func (l *Login) NeedsTLS(host string) bool { return nodehttp.Login(*l).NeedsTLS(host) }

// Local is a node on this machine, as its data directory tells of it.
type Local struct {
	URL, Key string // of its admin port
	Started  time.Time
}

// ReadLocal looks into a data directory.
func ReadLocal(dir string) (Local, error) {
	key, noKey := os.ReadFile(filepath.Join(dir, KeyFile))
	at, noURL := os.ReadFile(filepath.Join(dir, URLFile))
	info, noTime := os.Stat(filepath.Join(dir, KeyFile))
	if err := cmp.Or(noKey, noURL, noTime); err != nil {
		return Local{}, fmt.Errorf("no node is running in %s, or this account cannot read it: %w", dir, err)
	}
	return Local{URL: strings.TrimSpace(string(at)), Key: strings.TrimSpace(string(key)), Started: info.ModTime()}, nil
}
