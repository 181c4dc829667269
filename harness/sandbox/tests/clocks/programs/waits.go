// Prints the milliseconds that each wait for 200 ms has taken on its own clock.
package main

import (
	"fmt"
	"syscall"
	"time"
)

func measure(name string, wait func()) {
	began := time.Now()
	wait()
	fmt.Println("wait", name, time.Since(began).Milliseconds())
}

func main() {
	measure("sleep", func() { time.Sleep(200 * time.Millisecond) })
	// This call is made on the stack of a goroutine.
	measure("nanosleep", func() {
		rest := syscall.Timespec{Nsec: 200e6}
		for syscall.Nanosleep(&rest, &rest) != nil {
		}
	})
}
