package main

import (
	"maps"

	"app/danso"
)

// Pool has the id of each of at most two leases; nil if the reply with it was lost.
type Pool map[string]*int

func (p Pool) Take(name string, result danso.Result[*struct{ ID int }]) []Pool {
	if _, held := p[name]; held || len(p) == 2 {
		return danso.Expect(result, nil, p)
	}
	next := maps.Clone(p)
	if result.Unknown {
		next[name] = nil
	} else if result.Value != nil {
		next[name] = &result.Value.ID
	} else {
		return nil
	}
	return []Pool{next}
}

func (p Pool) Give(name string, result danso.Result[*int]) []Pool {
	id, held := p[name]
	next := maps.Clone(p)
	delete(next, name)
	if held && id == nil {
		if result.Unknown || result.Value != nil {
			return []Pool{next}
		}
		return nil
	}
	return danso.Expect(result, id, next)
}

func (p Pool) Left(result danso.Result[int]) []Pool { return danso.Expect(result, 2-len(p), p) }

// Mutate has the mistake of changing its state.
func (p Pool) Mutate() []Pool {
	p["x"] = nil
	return []Pool{p}
}

// Hide has the mistake of a field that JSON does not fill.
func (p Pool) Hide(struct{ id int }) []Pool { return []Pool{p} }

func main() { danso.ServeModel(Pool{}) }
