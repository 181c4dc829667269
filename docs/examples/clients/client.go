// A client of the seat service, for kind = "command" with shared = true.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync"
	"syscall"
)

type Client struct{ url string }

// connect is the place to log in.
func connect(address string) (*Client, error) { return &Client{"http://" + address + "/seats/"}, nil }

// fails reports whether an error proves that the operation had no effect.
func fails(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

func (c *Client) Hold(seat string, user int) (string, error)    { return c.post(seat+"/hold", user) }
func (c *Client) Confirm(seat string, user int) (string, error) { return c.post(seat+"/confirm", user) }
func (c *Client) Cancel(seat string, user int) (string, error)  { return c.post(seat+"/cancel", user) }

func (c *Client) Look(seat string) (*int, error) {
	state, err := decode[struct{ User *int }](http.Get(c.url + seat))
	return state.User, err
}

func (c *Client) post(path string, user int) (string, error) {
	body := strings.NewReader(fmt.Sprintf(`{"user": %d}`, user))
	return decode[string](http.Post(c.url+path, "application/json", body))
}

func decode[T any](response *http.Response, err error) (T, error) {
	var result T
	if err != nil {
		return result, err
	}
	defer response.Body.Close()
	if response.StatusCode != 200 && response.StatusCode != 409 {
		return result, errors.New(response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&result)
	return result, err
}

// The rest is the same for every system.

type request struct {
	Op, Client       int
	Type, F, Address string
	Key, Value       json.RawMessage
}

type session struct{ client *Client }

// perform calls the method of an operation with its key, if it has one, and its value.
func (s *session) perform(r request) (outcome string, value any, err error) {
	if s.client == nil {
		if s.client, err = connect(r.Address); err != nil {
			return "fail", nil, err
		}
	}
	method := reflect.ValueOf(s.client).MethodByName(strings.ToUpper(r.F[:1]) + r.F[1:])
	if !method.IsValid() {
		return "fail", nil, fmt.Errorf("no method for %s", r.F)
	}
	given := []json.RawMessage{r.Key, r.Value}
	if string(r.Key) == "null" {
		given = given[1:]
	}
	arguments := make([]reflect.Value, method.Type().NumIn())
	for i := range arguments {
		arguments[i] = reflect.New(method.Type().In(i)).Elem()
		if err := json.Unmarshal(given[i], arguments[i].Addr().Interface()); err != nil {
			return "fail", nil, err
		}
	}
	results := method.Call(arguments)
	switch err, _ := results[1].Interface().(error); {
	case err == nil:
		return "ok", results[0].Interface(), nil
	case fails(err):
		return "fail", nil, err
	default:
		return "info", nil, err
	}
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr
	var sending sync.Mutex
	send := func(line map[string]any) {
		sending.Lock()
		defer sending.Unlock()
		if err := output.Encode(line); err != nil {
			log.Fatal(err)
		}
	}
	send(map[string]any{"type": "ready"})
	sessions := map[int]*session{}
	for {
		var r request
		if err := input.Decode(&r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		if r.Type == "close" {
			delete(sessions, r.Client)
			continue
		}
		if sessions[r.Client] == nil {
			sessions[r.Client] = &session{}
		}
		go func(s *session) {
			outcome, value, err := s.perform(r)
			line := map[string]any{"op": r.Op, "type": outcome, "value": value}
			if err != nil {
				line["error"] = err.Error()
			}
			send(line)
		}(sessions[r.Client])
	}
}
