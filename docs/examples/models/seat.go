// The model of one seat. Run it with: go build seat.go && danso check FILE --model ./seat
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
)

type Seat struct {
	User *int `json:"user"`
}

type Outcome struct {
	Result any  `json:"result"`
	State  Seat `json:"state"`
}

func step(seat Seat, f string, user int) Outcome {
	switch {
	case f == "hold" && seat.User == nil:
		return Outcome{"held", Seat{&user}}
	case f == "hold":
		return Outcome{"taken", seat}
	case f == "cancel" && seat.User != nil && *seat.User == user:
		return Outcome{"cancelled", Seat{}}
	case f == "cancel":
		return Outcome{"not yours", seat}
	case f == "look":
		return Outcome{seat.User, seat}
	}
	panic("unknown operation " + f)
}

func main() {
	questions, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var question struct {
			State json.RawMessage
			F     string
			Value int
		}
		err := questions.Decode(&question)
		if err == io.EOF {
			return
		}
		// The initial state is 0.
		var seat Seat
		if err == nil && string(question.State) != "0" {
			err = json.Unmarshal(question.State, &seat)
		}
		if err == nil {
			err = answers.Encode([]Outcome{step(seat, question.F, question.Value)})
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}
