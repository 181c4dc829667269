// A compare-and-set register as a Go model, and a history on which to measure it:
//
//	go build && ./register history > history.jsonl
//	time danso check history.jsonl --model './register model'
package main

import (
	"encoding/json"
	"log"
	"math/rand/v2"
	"os"

	"app/danso"
)

const operations, clients, values = 10_000, 10, 5

// Register is the model.
type Register struct{ Value int }

func (r Register) Read(result danso.Result[int]) []Register {
	return danso.Expect(result, r.Value, r)
}

func (Register) Write(value int) []Register {
	return []Register{{value}}
}

func (r Register) Swap(change [2]int, result danso.Result[bool]) []Register {
	if r.Value != change[0] {
		return danso.Expect(result, false, r)
	}
	return danso.Expect(result, true, Register{change[1]})
}

type event struct {
	Process int    `json:"process"`
	Type    string `json:"type"`
	F       string `json:"f"`
	Value   any    `json:"value"`
}

// draw returns an invocation, and a function that applies it and returns its result.
func draw(random *rand.Rand, state *int) (f string, value any, apply func() any) {
	from, to := random.IntN(values), random.IntN(values)
	switch random.IntN(3) {
	case 0:
		return "read", nil, func() any { return *state }
	case 1:
		return "write", to, func() any { *state = to; return nil }
	}
	return "swap", [2]int{from, to}, func() any {
		if *state != from {
			return false
		}
		*state = to
		return true
	}
}

// history lets random clients invoke, apply and complete their operations, one step at a time.
func history() (events []event) {
	random, state, invoked := rand.New(rand.NewPCG(1, 1)), 0, 0
	var applies [clients]func() any
	var completions [clients]*event
	for len(events) < 2*operations {
		switch client := random.IntN(clients); {
		case applies[client] != nil:
			completions[client].Value, applies[client] = applies[client](), nil
		case completions[client] != nil:
			events, completions[client] = append(events, *completions[client]), nil
		case invoked < operations:
			f, value, apply := draw(random, &state)
			events = append(events, event{client, "invoke", f, value})
			applies[client], completions[client] = apply, &event{client, "ok", f, nil}
			invoked++
		}
	}
	return events
}

func main() {
	switch args := os.Args[1:]; {
	case len(args) == 1 && args[0] == "model":
		danso.ServeModel(Register{})
	case len(args) == 1 && args[0] == "history":
		for _, event := range history() {
			if err := json.NewEncoder(os.Stdout).Encode(event); err != nil {
				log.Fatal(err)
			}
		}
	default:
		log.Fatal("usage: register model | history")
	}
}
