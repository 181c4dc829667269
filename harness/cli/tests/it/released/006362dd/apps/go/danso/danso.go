// Package danso connects a model and a client to danso. See `danso help languages`.
package danso

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/exec"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// Run runs a test file with further arguments of `danso run`. Unless it is valid, t fails with
// danso's explanation. The program is $DANSO, or else danso in $PATH.
func Run(t testing.TB, file string, args ...string) {
	t.Helper()
	// Otherwise `go test` would reuse its cached result after the file has changed.
	if _, err := os.Stat(file); err != nil {
		t.Fatal(err)
	}
	program := os.Getenv("DANSO")
	if program == "" {
		program = "danso"
	}
	output, err := exec.Command(program, append([]string{"run", file}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s did not pass (%v)\n%s", file, err, output)
	}
	for line := range strings.SplitSeq(string(output), "\n") {
		if strings.HasPrefix(line, "warning") {
			fmt.Println(line)
		}
	}
	t.Logf("%s", output)
}

// Text is the body of a response that is not JSON.
type Text string

// Status is the error of a response whose status is not 2xx.
type Status int

func (s Status) Error() string { return fmt.Sprint("http-", int(s)) }

// Request sends an HTTP request and decodes the JSON of its response, unless T is Text. It is Failed
// if nothing was sent. After any other error, including a Status, the outcome is unknown.
func Request[T any](method, url, body string) (result T, err error) {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return result, Failed(err)
	}
	if json.Valid([]byte(body)) {
		request.Header.Set("Content-Type", "application/json")
	}
	// The transport repeats some requests whose connection broke, and a Client would follow redirects.
	// So a refusal could come after the operation's effect.
	var hadConnection atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { hadConnection.Store(true) }}
	response, err := http.DefaultTransport.RoundTrip(request.WithContext(httptrace.WithClientTrace(request.Context(), trace)))
	if errors.Is(err, syscall.ECONNREFUSED) && !hadConnection.Load() {
		return result, Failed(err)
	} else if err != nil {
		return result, Outage(err)
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return result, Outage(err)
	} else if response.StatusCode/100 != 2 {
		return result, Status(response.StatusCode)
	}
	if text, ok := any(&result).(*Text); ok {
		*text = Text(content)
	} else if len(content) > 0 {
		if err := unmarshal(content, &result); err != nil {
			return result, Unreadable(fmt.Errorf("%.100q: %w", content, err))
		}
	}
	return result, nil
}

// Result is what the system answered. It is Unknown if the reply was lost.
type Result[T any] struct {
	Value   T
	Unknown bool
}

func (r *Result[T]) set(text json.RawMessage) {
	if r.Unknown = text == nil; !r.Unknown {
		decode(text, &r.Value)
	}
}

// Expect returns the next state if the result is unknown or has the JSON of want, and otherwise none.
// The nil slices and maps of want may be null or empty.
func Expect[T, S any](result Result[T], want T, next S) []S {
	if result.Unknown {
		return []S{next}
	}
	seen, wanted := encode(result.Value), encode(want)
	if !bytes.Equal(seen, wanted) && bytes.Contains(wanted, []byte("null")) {
		wanted = encode(withoutNil(reflect.ValueOf(&want).Elem()).Interface())
	}
	if bytes.Equal(seen, wanted) {
		return []S{next}
	}
	return nil
}

// withoutNil returns a copy whose nil slices and maps are empty.
func withoutNil(v reflect.Value) reflect.Value {
	if encodesItself(v.Type()) {
		return v
	}
	result := reflect.New(v.Type()).Elem()
	result.Set(v)
	switch kind := v.Kind(); {
	case kind == reflect.Slice:
		result.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		fallthrough
	case kind == reflect.Array:
		for i := range v.Len() {
			result.Index(i).Set(withoutNil(v.Index(i)))
		}
	case kind == reflect.Map:
		result.Set(reflect.MakeMap(v.Type()))
		for entry := v.MapRange(); entry.Next(); {
			result.SetMapIndex(entry.Key(), withoutNil(entry.Value()))
		}
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if result.Field(i).CanSet() {
				result.Field(i).Set(withoutNil(v.Field(i)))
			}
		}
	case kind == reflect.Pointer && !v.IsNil():
		result.Set(reflect.New(v.Type().Elem()))
		result.Elem().Set(withoutNil(v.Elem()))
	case kind == reflect.Interface && !v.IsNil():
		result.Set(withoutNil(v.Elem()))
	}
	return result
}

// ServeModel serves a model whose state has a method for each operation. A method takes the value of
// its operation and a Result, either of which it may leave out, and returns the possible next states.
func ServeModel[S any](initial S) {
	ServeSteps(initial, func(state S, f string, value json.RawMessage, result Result[json.RawMessage]) []S {
		method := methodOf(state, f)
		args := make([]reflect.Value, method.Type().NumIn())
		for i := range args {
			arg := reflect.New(method.Type().In(i))
			if own, ok := arg.Interface().(interface{ set(json.RawMessage) }); ok {
				own.set(result.Value)
			} else if value != nil {
				decode(value, arg.Interface())
			}
			args[i] = arg.Elem()
		}
		return method.Call(args)[0].Interface().([]S)
	})
}

// ServeSteps serves a model that is one function for all operations. An operation without a value has
// the zero value. A step must not change its state: it clones the maps and slices that differ.
func ServeSteps[S, V, R any](initial S, step func(state S, f string, value V, result Result[R]) []S) {
	type question struct {
		State         int
		F             string
		Value, Result json.RawMessage
		Steps         []question
	}
	keyOf := func(state S) string { return string(canonical(nil, reflect.ValueOf(&state).Elem(), nil)) }
	states, numbers := []S{initial}, map[string]int{keyOf(initial): 0}
	next := func(q question) (answer any) {
		defer func() {
			if cause := recover(); cause != nil {
				answer = object{"error": fmt.Sprintf("%v\n%s", cause, debug.Stack())}
			}
		}()
		var value V
		var result Result[R]
		if string(q.Value) != "null" {
			decode(q.Value, &value)
		}
		result.set(q.Result)
		all := []int{}
		for _, state := range step(states[q.State], q.F, value, result) {
			key := keyOf(state)
			if _, ok := numbers[key]; !ok {
				numbers[key], states = len(states), append(states, state)
			}
			all = append(all, numbers[key])
		}
		if number, ok := numbers[keyOf(states[q.State])]; !ok || number != q.State {
			log.Fatalf("%s or an earlier step has changed a state: use maps.Clone or slices.Clone first", q.F)
		}
		return all
	}
	send := takeOutput()
	send(object{"model": strings.TrimPrefix(fmt.Sprintf("%T", initial), "main."), "init": 0, "describes": true})
	receive(func(q question) {
		if q.Steps != nil {
			answers := make([]any, len(q.Steps))
			for i := range answers {
				answers[i] = next(q.Steps[i])
			}
			send(object{"next": answers})
		} else if q.F == "" {
			send(object{"shown": fmt.Sprintf("%+v", states[q.State])})
		}
	})
}

// canonical appends a text that only equal values share. path has the pointers that lead to v.
func canonical(text []byte, v reflect.Value, path []reflect.Value) []byte {
	text = append(text, '(')
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if v.IsNil() {
			break
		}
		text = append(text, v.Elem().Type().String()...)
		if v.Kind() == reflect.Pointer {
			if at := slices.IndexFunc(path, v.Equal); at >= 0 {
				return fmt.Appendf(text, "^%d)", at)
			}
			path = append(path, v)
		}
		text = canonical(text, v.Elem(), path)
	case reflect.Struct:
		for _, field := range v.Fields() {
			text = canonical(text, field, path)
		}
	case reflect.Slice, reflect.Array:
		text = fmt.Append(text, v.IsZero())
		for i := range v.Len() {
			text = canonical(text, v.Index(i), path)
		}
	case reflect.Map:
		var entries []string
		for entry := v.MapRange(); entry.Next(); {
			entries = append(entries, string(canonical(canonical(nil, entry.Key(), path), entry.Value(), path)))
		}
		slices.Sort(entries)
		text = fmt.Append(text, v.IsNil(), entries)
	default:
		text = fmt.Appendf(text, "%#v", v)
	}
	return append(text, ')')
}

// Connection says where a client sends its requests. An address is host:port.
type Connection struct {
	Node, Address string
	// Addresses has all nodes by name.
	Addresses map[string]string
}

// Operation is what the optional method NextOperation(key, *rand.Rand) *Operation of a client chooses.
type Operation struct {
	F     string `json:"f"`
	Value any    `json:"value"`
}

var errFailed = errors.New("no effect")

// Failed marks the error of an operation that did not take effect, and never will.
// After any other error, the outcome is unknown.
func Failed(err error) error { return fmt.Errorf("%w: %w", errFailed, err) }

type outage struct{ error }

func (o outage) Unwrap() error { return o.error }

// Outage marks an error which shows that the system is not working. The errors of connections and
// a Status of 500 or more need no mark.
func Outage(err error) error { return outage{err} }

func isOutage(err error) bool {
	var status Status
	return errors.As(err, new(outage)) || errors.As(err, new(net.Error)) || errors.As(err, &status) && status >= 500
}

type unreadable struct{ error }

func (u unreadable) Unwrap() error { return u.error }

// Unreadable marks the error of a response that cannot be decoded. Unless a fault explains it, the
// verdict is unknown. The errors of encoding/json need no mark.
func Unreadable(err error) error { return unreadable{err} }

func isUnreadable(err error) bool {
	return errors.As(err, new(unreadable)) || errors.As(err, new(*json.SyntaxError)) || errors.As(err, new(*json.UnmarshalTypeError))
}

const chooseRequest = "danso:next"

type request struct {
	Connection
	Op, Client int
	Type, F    string
	Key, Value json.RawMessage
}

// ServeClient serves clients that have a method for each operation. A method takes the key and the
// value, if its operation has them, and returns a result, an error or both. A client that is no
// longer needed gets a call of CloseClient(), if it has that method.
func ServeClient[C any](connect func(Connection) (C, error)) {
	send, queues := takeOutput(), map[int]chan request{}
	_, chooses := reflect.TypeFor[C]().MethodByName("NextOperation")
	work := func(requests <-chan request) {
		var client any
		for r := range requests {
			send(respond(r, func() (any, error) {
				if client == nil {
					made, err := connect(r.Connection)
					if err != nil && r.F == chooseRequest {
						return nil, nil // The next operation reports the error.
					} else if err != nil {
						return nil, Failed(err)
					}
					client = made
				}
				return perform(client, r)
			}))
		}
		if closer, ok := client.(interface{ CloseClient() }); ok {
			closer.CloseClient()
		}
	}
	send(object{"type": "ready", "chooses": chooses})
	receive(func(r request) {
		if queues[r.Client] == nil {
			queues[r.Client] = make(chan request, 1)
			go work(queues[r.Client])
		}
		if r.Type == "close" {
			close(queues[r.Client])
			delete(queues, r.Client)
		} else {
			queues[r.Client] <- r
		}
	})
}

func respond(r request, perform func() (any, error)) (response object) {
	code := "panic: "
	defer func() {
		if cause := recover(); cause != nil {
			log.Printf("%v\n%s", cause, debug.Stack())
			response = object{"op": r.Op, "type": "info", "error": fmt.Sprint(code, cause)}
		}
	}()
	result, err := perform()
	if err == nil {
		code = "unrecordable: "
		return object{"op": r.Op, "type": "ok", "value": encode(result)}
	}
	response = object{"op": r.Op, "type": "info", "error": err.Error(), "outage": isOutage(err)}
	if errors.Is(err, errFailed) {
		response["type"] = "fail"
	} else if isUnreadable(err) {
		response["error"] = "bad-response: " + err.Error()
	}
	return response
}

func perform(client any, r request) (result any, err error) {
	name := strings.Replace(r.F, chooseRequest, "NextOperation", 1)
	method, given := methodOf(client, name), []json.RawMessage{r.Key, r.Value}
	if string(r.Key) == "null" {
		given = given[1:]
	}
	args := make([]reflect.Value, method.Type().NumIn())
	if len(args) != len(given) && (len(args) != len(given)-1 || string(r.Value) != "null") {
		return nil, fmt.Errorf("the method for %s cannot take the key %s and the value %s", name, r.Key, r.Value)
	}
	for i := range args {
		if r.F == chooseRequest && i == len(args)-1 {
			if method.Type().In(i) != reflect.TypeFor[*rand.Rand]() {
				return nil, errors.New("the last parameter of NextOperation must be a *rand.Rand of math/rand/v2")
			}
			var choice struct{ Seed uint64 }
			decode(r.Value, &choice)
			args[i] = reflect.ValueOf(rand.New(rand.NewPCG(choice.Seed, 0)))
		} else {
			args[i] = reflect.New(method.Type().In(i)).Elem()
			decode(given[i], args[i].Addr().Interface())
		}
	}
	for _, returned := range method.Call(args) {
		if returned.Type() == reflect.TypeFor[error]() {
			err, _ = returned.Interface().(error)
		} else {
			result = returned.Interface()
		}
	}
	return result, err
}

// methodOf finds AddItem for the operation add-item or add_item.
func methodOf(receiver any, f string) reflect.Value {
	v, name := reflect.ValueOf(receiver), strings.ReplaceAll(strings.ReplaceAll(f, "-", ""), "_", "")
	for i := range v.NumMethod() {
		if strings.EqualFold(v.Type().Method(i).Name, name) {
			return v.Method(i)
		}
	}
	panic(fmt.Sprintf("%T has no exported method for the operation %s", receiver, f))
}

type object = map[string]any

func encode(value any) json.RawMessage {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	requireExported(reflect.ValueOf(value))
	return text
}

// requireExported refuses a struct that JSON would leave empty, and one of package main of which it
// would drop a field. The structs of libraries often have internal fields besides their data.
func requireExported(v reflect.Value) {
	if !v.IsValid() || encodesItself(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		requireExported(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			requireExported(v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			requireExported(entry.Value())
		}
	case reflect.Struct:
		hasData := slices.ContainsFunc(reflect.VisibleFields(v.Type()), reflect.StructField.IsExported)
		for i := range v.NumField() {
			switch field := v.Type().Field(i); {
			case field.Tag.Get("json") == "-":
			case field.IsExported() || field.Anonymous:
				requireExported(v.Field(i))
			case !hasData || field.PkgPath == "main":
				panic(fmt.Sprintf("JSON drops the field %s of %v: begin its name with a capital", field.Name, v.Type()))
			}
		}
	}
}

func encodesItself(t reflect.Type) bool {
	switch reflect.New(t).Interface().(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return true
	}
	return false
}

// unmarshal is json.Unmarshal, but an `any` gets a json.Number, since a float64 would round large integers.
func unmarshal(text []byte, pointer any) error {
	if !json.Valid(text) {
		return json.Unmarshal(text, pointer)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(pointer)
}

// decode refuses null for a type without nil, where a lost value would pass for zero.
func decode(text json.RawMessage, pointer any) {
	err := unmarshal(text, pointer)
	if err == nil && string(text) == "null" && string(encode(pointer)) != "null" {
		err = errors.New("use a pointer for a value that can be null")
	}
	if err != nil {
		panic(fmt.Sprintf("%.200s does not fit the type %v: %v", text, reflect.TypeOf(pointer).Elem(), err))
	}
	requireExported(reflect.ValueOf(pointer))
}

// takeOutput returns the only way to standard output. What the program prints goes to standard error.
func takeOutput() func(object) {
	var mutex sync.Mutex
	output := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr
	return func(line object) {
		mutex.Lock()
		defer mutex.Unlock()
		if err := output.Encode(line); err != nil {
			log.Fatal(err)
		}
	}
}

func receive[T any](handle func(T)) {
	for input := json.NewDecoder(os.Stdin); ; {
		var line T
		if err := input.Decode(&line); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		handle(line)
	}
}
