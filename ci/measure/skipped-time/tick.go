// Wakes up once a second.
package main

import (
	"fmt"
	"time"
)

func main() {
	fmt.Println("ready")
	for range time.Tick(time.Second) {
	}
}
