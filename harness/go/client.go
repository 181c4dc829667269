package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"syscall"

	"app/danso"
)

// Client has a method for each operation, which takes the key and the value.
type Client struct{ url string }

func NewClient(to danso.Connection) (*Client, error) {
	return &Client{"http://" + to.Address + "/seats/"}, nil
}

func (c *Client) Hold(seat string, user int) (string, error) {
	return read[string](http.Post(fmt.Sprint(c.url, seat, "/hold/", user), "", nil))
}

func (c *Client) Cancel(seat string, user int) (string, error) {
	return read[string](http.Post(fmt.Sprint(c.url, seat, "/cancel/", user), "", nil))
}

func (c *Client) Look(seat string) (int, error) {
	return read[int](http.Get(c.url + seat))
}

// read decodes a response. After an error the outcome is unknown, unless nothing was sent.
func read[T any](response *http.Response, err error) (T, error) {
	var result T
	if errors.Is(err, syscall.ECONNREFUSED) {
		return result, danso.Failed(err)
	} else if err != nil {
		return result, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return result, errors.New(response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&result)
	return result, err
}
