package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// A client takes 400 for its own mistake, and stops. It goes to another node after 503.
func TestANodeWithoutATimeRefusesTails(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		defer f.api.tails.Wait()
		f.want(f.do("POST /v1/streams/s/events", `{"data":"old"}`, jsonType), http.StatusCreated)
		_, mark := readTail(t, f.do("GET /v1/events?wait=5s&after=start", "").body)
		time.Sleep(time.Minute)

		f.store.unfit.Store(true)
		for _, path := range []string{"/v1/events?", "/v1/streams/s/tail?"} {
			for _, after := range []string{"", "&after=now", "&after=settled", "&after=start", "&after=" + mark.After} {
				r := f.do("GET "+path+"wait=5s"+after, "")
				if r.StatusCode != http.StatusServiceUnavailable || !strings.Contains(r.body, "use another node") {
					t.Errorf("%s%s: %d %s", path, after, r.StatusCode, r.body)
				}
			}
		}
		if _, refusal := f.dialTail(cartTail); !strings.HasPrefix(refusal, fmt.Sprint(http.StatusServiceUnavailable)) {
			t.Errorf("Loki's live tail: %q", refusal)
		}

		f.store.unfit.Store(false)
		f.want(f.do("POST /v1/streams/s/events", `{"data":"new"}`, jsonType), http.StatusCreated)
		data, _ := readTail(t, f.do("GET /v1/events?wait=5s&after="+mark.After, "").body)
		if !slices.Equal(data, []string{`s "new"`}) {
			t.Errorf("once the node knows the time, the cursor gives %q", data)
		}
	})
}

func TestANodeThatLosesItsTimeEndsItsTails(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		defer f.api.tails.Wait()
		defer f.store.unfit.Store(false) // or a follower that ignores the loss would never end
		const lostAfter = 3 * time.Second
		time.AfterFunc(lostAfter, func() { f.store.unfit.Store(true) })
		began := time.Now()
		r := f.do("GET /v1/events?wait=30s", "")
		if took := time.Since(began); r.StatusCode != http.StatusServiceUnavailable || took > lostAfter+time.Second {
			t.Errorf("after %s: %d %s", took, r.StatusCode, r.body)
		}
	})
}
