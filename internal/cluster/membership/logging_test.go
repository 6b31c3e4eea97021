package membership

import (
	"io"
	"log"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// heardLines collects the texts that memberlist logs.
type heardLines struct {
	mu    sync.Mutex // guards texts
	texts []string
}

func (h *heardLines) Write(p []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, text := parseLine(p)
	h.texts = append(h.texts, text)
	return len(p), nil
}

// expect checks the lines since its last call.
func (h *heardLines) expect(t *testing.T, event string, recognizes func(text string) bool) {
	t.Helper()
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.ContainsFunc(h.texts, recognizes) {
		t.Errorf("%s is not recognized among %q", event, h.texts)
	}
	h.texts = nil
}

// memberlist reports these events only as log lines, so its words are pinned here.
func TestTheWordsOfMemberlist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := func(name string, transport *memberlist.MockTransport, version uint8, out io.Writer) *memberlist.Memberlist {
			cfg := memberlist.DefaultLocalConfig()
			cfg.Name, cfg.Transport, cfg.Logger = name, transport, log.New(out, "", 0)
			cfg.DelegateProtocolMax, cfg.DelegateProtocolVersion = 1, version
			cfg.ProbeInterval, cfg.GossipInterval, cfg.PushPullInterval = 0, 0, 0
			list, err := memberlist.Create(cfg)
			if err != nil {
				t.Fatal(err)
			}
			return list
		}
		var network memberlist.MockNetwork
		peer := start("peer", network.NewTransport("peer"), 0, io.Discard)
		defer peer.Shutdown()
		exchange := func(list *memberlist.Memberlist) {
			if _, err := list.Join([]string{peer.LocalNode().Address()}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		var heard heardLines
		transport := network.NewTransport("former") // the name by which packets are routed
		me := start("me", transport, 0, &heard)
		exchange(me)
		restart := func() {
			_ = me.Shutdown()
			synctest.Wait()
			me = start("me", transport, 1, &heard)
			exchange(me)
		}
		earlierRun := func(text string) bool { return aboutEarlierRun(text, "me") }

		restart()
		heard.expect(t, "the metadata of an earlier run", earlierRun)

		_ = me.Leave(time.Second) // times out, because gossip is off
		exchange(me)
		restart()
		heard.expect(t, "the farewell of an earlier run", earlierRun)

		_, _ = peer.Ping("former", &net.UDPAddr{IP: me.LocalNode().Addr, Port: int(me.LocalNode().Port)})
		heard.expect(t, "a probe of another node", forFormerOccupant)
		_ = me.Shutdown()
	})
}
