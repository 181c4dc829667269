package main

import (
	"os/exec"
	"testing"

	"app/danso"
)

func TestUnderFaults(t *testing.T) {
	if output, err := exec.Command("go", "build", "-o", "app").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, output)
	}
	danso.Run(t, "seats.toml")
}
