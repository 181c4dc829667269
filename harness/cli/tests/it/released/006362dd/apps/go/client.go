package main

import (
	"fmt"

	"app/danso"
)

// Client has a method for each operation, which takes the key and the value.
type Client struct{ url string }

func NewClient(to danso.Connection) (*Client, error) {
	return &Client{"http://" + to.Address + "/seats/"}, nil
}

func (c *Client) Hold(seat string, user int) (string, error) {
	return danso.Request[string]("POST", fmt.Sprint(c.url, seat, "/hold/", user), "")
}

func (c *Client) Cancel(seat string, user int) (string, error) {
	return danso.Request[string]("POST", fmt.Sprint(c.url, seat, "/cancel/", user), "")
}

func (c *Client) Look(seat string) (int, error) {
	return danso.Request[int]("GET", c.url+seat, "")
}
