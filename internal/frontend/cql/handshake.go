package cql

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// What a connection may send before it is ready.
const (
	handshakeFrames     = 16
	handshakeFrameBytes = 8 << 10
)

// cqlVersions are all that there have been, the newest first. cqlsh looks for its own among them.
var cqlVersions = []string{
	system.CQLVersion, "3.4.6", "3.4.5", "3.4.4", "3.4.3", "3.4.2", "3.4.1", "3.4.0", "3.3.1", "3.3.0", "3.2.1", "3.2.0",
	"3.1.7", "3.1.6", "3.1.5", "3.1.4", "3.1.3", "3.1.2", "3.1.1", "3.1.0", "3.0.5", "3.0.4", "3.0.3", "3.0.2", "3.0.1", "3.0.0",
}

func supported(version int) map[string][]string {
	return map[string][]string{"CQL_VERSION": cqlVersions, "COMPRESSION": compressions(version), "PROTOCOL_VERSIONS": {"3/v3", "4/v4", "5/v5"}}
}

func compressions(version int) []string {
	if version >= wire.V5 {
		return []string{string(wire.LZ4)}
	}
	return []string{string(wire.LZ4), string(wire.Snappy)}
}

var (
	errPlain     = wire.Errorf(wire.CodeBadCredentials, `This cluster needs TLS: enable it in the driver, and trust the CA certificate that "dunlin ca" prints`)
	errEarlyBulk = wire.Errorf(wire.CodeProtocol, "Before the handshake completes, a connection may send at most %d frames of %d bytes", handshakeFrames, handshakeFrameBytes)
)

// handshake answers one frame after the other until the connection is ready. A refusal ends it.
func (r *reader) handshake() error {
	for frames := 0; r.traffic == nil; frames++ {
		h, err := r.next()
		if err == nil && frames == handshakeFrames {
			err = errEarlyBulk
		}
		reply := wire.Reply{Version: cmp.Or(r.version, h.Version, wire.V5), Stream: h.Stream}
		if err == nil {
			err = r.greet(h, reply)
		}
		if refusal, ok := errors.AsType[*wire.Error](err); ok {
			r.server.metrics.refusals.WithLabelValues(refusal.Code.String()).Inc()
			return errors.Join(err, r.say(reply.AppendError(nil, refusal)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// say writes a frame while there is no writer yet.
func (c *conn) say(frame []byte) error {
	n, err := c.socket.Write(c.framing.Append(nil, frame))
	c.server.metrics.sent.Add(float64(n))
	return err
}

func (r *reader) greet(h wire.Header, reply wire.Reply) error {
	body, err := r.in.Plain(h, handshakeFrameBytes)
	switch {
	case err != nil:
		return err
	case h.Op == wire.OpOptions:
		return r.say(reply.AppendSupported(nil, supported(h.Version)))
	case r.version == 0 && h.Op == wire.OpStartup:
		return r.startup(h, body, reply)
	case r.version == 0:
		return wire.Protocolf("Unexpected message with opcode %d, expecting STARTUP or OPTIONS", h.Op)
	case h.Op == wire.OpAuthResponse:
		return r.login(h, body, reply)
	}
	return wire.Protocolf("Unexpected message with opcode %d, expecting AUTH_RESPONSE", h.Op)
}

// negotiate checks the options of a STARTUP.
func negotiate(version int, options map[string]string) (f wire.Framing, err error) {
	asked, given := options["CQL_VERSION"]
	var major, minor int
	_, malformed := fmt.Sscanf(asked, "%d.%d", &major, &minor)
	compression := strings.ToLower(options["COMPRESSION"])
	switch {
	case !given:
		return f, wire.Protocolf("Missing value CQL_VERSION in STARTUP message")
	case malformed != nil || major < 3: // some drivers say 4.0.0, which there never was
		return f, wire.Protocolf("CQL version %.20s is not supported by the binary protocol (supported version are >= 3.0.0)", asked)
	case compression == string(wire.Snappy) && version >= wire.V5:
		return f, wire.Protocolf("Snappy compression is not supported in protocol V5")
	case compression != "" && !slices.Contains(compressions(version), compression):
		return f, wire.Protocolf("Unknown compression algorithm: %.20s", compression)
	}
	return wire.Framing{Segments: version >= wire.V5, Compression: wire.Compression(compression)}, nil
}

func (r *reader) startup(h wire.Header, body []byte, reply wire.Reply) error {
	options, err := wire.DecodeStartup(h, body)
	if err != nil {
		return err
	}
	framing, err := negotiate(h.Version, options)
	if err != nil {
		return err
	}
	timeout := r.server.cfg.timeoutOf(options)
	patient := timeout > r.server.cfg.timeoutOf(nil)
	r.mu.Lock()
	r.options, r.session.Version, r.session.Timeout = options, h.Version, timeout
	r.session.Patient = patient
	caller := r.session.Caller
	r.mu.Unlock()
	answer, protected := reply.AppendReady(nil), r.server.env.Logins.Protected()
	if protected {
		// Before the password is asked for, and crosses the network.
		if caller.CheckChannel(certs.EncryptedAt(r.socket.LocalAddr())) != nil {
			return errPlain
		}
		answer = reply.AppendAuthenticate(nil)
	}
	if err := r.say(answer); err != nil {
		return err
	}
	r.version, r.framing, r.in.Framing = h.Version, framing, framing
	r.impatient, _ = strconv.ParseBool(options["THROW_ON_OVERLOAD"]) // all else is no
	if !protected {
		r.admit(caller)
	}
	return nil
}

// login checks a token of SASL PLAIN: whom to act for, a name, and a password.
func (c *conn) login(h wire.Header, body []byte, reply wire.Reply) error {
	token, err := wire.DecodeAuthResponse(h, body)
	if err != nil {
		return err
	}
	caller := c.server.env.Logins.Anonymous(c.socket.RemoteAddr().String())
	parts := strings.SplitN(string(token), "\x00", 3)
	switch {
	case len(parts) < 3 || parts[1] == "":
		_ = caller.Refuse("login", "", login.ErrMissing) // its words are for HTTP
		return wire.Errorf(wire.CodeBadCredentials, `Authentication ID must not be null: this cluster needs a user name and password, which "dunlin user add" creates`)
	case parts[0] != "" && parts[0] != parts[1]:
		return caller.Refuse("login", "", wire.Errorf(wire.CodeBadCredentials, "A user cannot act as another user: omit the authorization ID"))
	}
	switch err := caller.Login(c.ctx, parts[1], parts[2]); {
	case errors.Is(err, login.ErrWrong):
		return wire.Errorf(wire.CodeBadCredentials, "Provided username %.130s and/or password are incorrect", parts[1])
	case err != nil:
		return wire.Errorf(wire.CodeOverloaded, "The password could not be checked: %v", err)
	}
	if err := c.say(reply.AppendAuthSuccess(nil)); err != nil {
		return err
	}
	c.admit(caller)
	return nil
}

// admit makes the connection ready.
func (c *conn) admit(caller login.Caller) {
	c.place, c.traffic = bounds.Admit(c.socket, caller.Name)
	c.mu.Lock()
	c.session.Caller, c.ready = caller, true
	c.mu.Unlock()
	c.server.metrics.connections.WithLabelValues(strconv.Itoa(c.version)).Inc()
	c.socket.SetDeadline(time.Time{})
	c.endIfRetired()
}
