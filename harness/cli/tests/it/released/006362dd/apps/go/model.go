package main

import "app/danso"

// Seat is the state of one seat. Each method is an operation. It returns the states that can follow
// if the service gave this result, and none if the result is wrong.
type Seat struct {
	User int // 0 if the seat is free
}

func (s Seat) Hold(user int, result danso.Result[string]) []Seat {
	if s.User != 0 {
		return danso.Expect(result, "taken", s)
	}
	return danso.Expect(result, "held", Seat{user})
}

func (s Seat) Cancel(user int, result danso.Result[string]) []Seat {
	if s.User != user {
		return danso.Expect(result, "not yours", s)
	}
	return danso.Expect(result, "cancelled", Seat{})
}

func (s Seat) Look(result danso.Result[int]) []Seat {
	return danso.Expect(result, s.User, s)
}
