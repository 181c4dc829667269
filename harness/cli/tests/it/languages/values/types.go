package main

import (
	"encoding/json"
	"fmt"
	"slices"

	"app/danso"
)

type Types struct{ Names []string }

func (t Types) Get(word string, result danso.Result[any]) []Types {
	wanted := map[string]any{"number": json.Number(""), "text": "", "list": []any{}}[word]
	if result.Unknown || fmt.Sprintf("%T", result.Value) == fmt.Sprintf("%T", wanted) {
		return []Types{t}
	}
	return nil
}

func (t Types) Tag(name string) []Types { return []Types{{append(slices.Clone(t.Names), name)}} }

func (t Types) Tags(result danso.Result[[]string]) []Types { return danso.Expect(result, t.Names, t) }

func (t Types) Next(number int64, result danso.Result[any]) []Types {
	return danso.Expect(result, any(number+1), t)
}

func main() { danso.ServeModel(Types{}) }
