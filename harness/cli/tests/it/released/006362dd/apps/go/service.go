package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// serve books seats, and keeps the user of each in a file. Replace it with your own service.
// With BUG=race in the environment, a hold checks and books the seat in two steps.
func serve(address, folder string) error {
	var mutex sync.Mutex
	handle := func(pattern string, act func(owner, user string) (next, reply string)) {
		http.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			mutex.Lock()
			defer mutex.Unlock()
			file := filepath.Join(folder, fmt.Sprintf("%x", r.PathValue("seat")))
			reply, err := update(file, func(owner string) (string, string) { return act(owner, r.PathValue("user")) })
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			fmt.Fprint(w, reply)
		})
	}
	handle("POST /seats/{seat}/hold/{user}", func(owner, user string) (string, string) {
		if owner != free {
			return owner, `"taken"`
		}
		if os.Getenv("BUG") == "race" {
			mutex.Unlock()
			time.Sleep(50 * time.Millisecond) // as if the price were looked up
			mutex.Lock()
		}
		return user, `"held"`
	})
	handle("POST /seats/{seat}/cancel/{user}", func(owner, user string) (string, string) {
		if owner != user {
			return owner, `"not yours"`
		}
		return free, `"cancelled"`
	})
	handle("GET /seats/{seat}", func(owner, _ string) (string, string) { return owner, owner })
	return http.ListenAndServe(address, nil)
}

const free = "0"

// update replaces the owner in a file. That survives a kill, but not a power failure.
func update(file string, act func(owner string) (next, reply string)) (string, error) {
	owner, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		owner = []byte(free)
	} else if err != nil {
		return "", err
	}
	next, reply := act(string(owner))
	if next == string(owner) {
		return reply, nil
	}
	if err := os.WriteFile(file+".new", []byte(next), 0o644); err != nil {
		return "", err
	}
	return reply, os.Rename(file+".new", file)
}
