package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// Append an event and read the stream back. "dunlin dev" starts nodes at these addresses.
func Example() {
	c, err := client.New(client.Config{Nodes: []string{"127.0.0.1", "127.0.0.2"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	ctx := context.Background()
	event := client.Event{Type: "assist", Data: []byte(`{"tug":"Knot"}`)}
	if _, err := c.Append(ctx, "harbour/tugs", event, "quorum"); err != nil {
		log.Fatal(err)
	}
	for e, err := range c.Events(ctx, "harbour/tugs", client.ReadOptions{}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Time, e.Type, string(e.Data))
	}
}

// Connect to a cluster with authentication, using DUNLIN_USER, DUNLIN_PASSWORD and DUNLIN_CA.
func ExampleLoginFromEnvironment() {
	login, err := client.LoginFromEnvironment()
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New(client.Config{Nodes: []string{"https://10.0.0.1:7480"}, Login: login})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
}

// Store a value for an hour, and list the keys of its bucket.
func ExampleClient_Put() {
	c, err := client.New(client.Config{Nodes: []string{"127.0.0.1"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	ctx := context.Background()
	if err := c.Put(ctx, "settings", "colour", client.Value{Data: []byte("blue")}, time.Hour, "quorum"); err != nil {
		log.Fatal(err)
	}
	for key, err := range c.Keys(ctx, client.KeyOptions{Bucket: "settings"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(key.Name)
	}
}

// Read values, and tell a missing key from a failure.
func ExampleClient_Get() {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // stands in for a node
		if r.FormValue("key") != "colour" {
			http.NotFound(w, r)
			return
		}
		fmt.Fprint(w, "blue")
	}))
	defer node.Close()

	c, err := client.New(client.Config{Nodes: []string{node.URL}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	for _, key := range []string{"colour", "size"} {
		v, err := c.Get(context.Background(), "settings", key, "quorum")
		var problem *client.Problem
		switch {
		case errors.As(err, &problem) && problem.Status == http.StatusNotFound:
			fmt.Println(key, "is not set")
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Printf("%s is %s\n", key, v.Data)
		}
	}
	// Output:
	// colour is blue
	// size is not set
}

// Tail all streams with a prefix. Pass the last watermark as After to resume.
func ExampleClient_Tail() {
	c, err := client.New(client.Config{Nodes: []string{"127.0.0.1"}})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	for x, err := range c.Tail(context.Background(), client.TailOptions{Prefix: "harbour/", After: "start"}) {
		switch {
		case err != nil:
			log.Fatal(err)
		case x.Mark != nil:
			fmt.Println("watermark:", x.Mark.After)
		default:
			fmt.Println(x.Stream, x.Type, string(x.Data))
		}
	}
}
