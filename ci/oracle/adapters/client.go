// The client of the oracle's system on the adapter for Go. Its argument says whether the test has keys.
package main

import (
	"fmt"
	"os"

	"app/danso"
)

type withKeys struct{ url string }

func (c withKeys) Add(key any, number int) (any, error) {
	return danso.Request[any]("POST", fmt.Sprint(c.url, "/add/", key, "/", number), "")
}

func (c withKeys) Read(key any) (any, error) {
	return danso.Request[any]("POST", fmt.Sprint(c.url, "/read/", key), "")
}

type withoutKeys struct{ all withKeys }

func (c withoutKeys) Add(number int) (any, error) { return c.all.Add("all", number) }

func (c withoutKeys) Read() (any, error) { return c.all.Read("all") }

func main() {
	danso.ServeClient(func(to danso.Connection) (any, error) {
		client := withKeys{"http://" + to.Address}
		if os.Args[1] == "WithKeys" {
			return client, nil
		}
		return withoutKeys{client}, nil
	})
}
