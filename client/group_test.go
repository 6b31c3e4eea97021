package client

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
)

func TestAGatewayNeitherSyncsNorDropsAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			if r.Method == http.MethodDelete {
				return reply(404, "no route"), nil
			}
			return reply(200, `{}`), nil
		})
		if _, err := c.DropGroup(t.Context(), "g"); err == nil {
			t.Error("the gateway's 404 passes for a drop")
		}
		if err := c.Consume(t.Context(), "g", ConsumeOptions{}, nil); !errors.Is(err, errForeignSuccess) {
			t.Errorf("the worker has ended with %v", err)
		}
	})
}
