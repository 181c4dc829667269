// Replaces a file 20 times through a temporary one.
package main

import "os"

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	for i := 0; i < 20; i++ {
		file, err := os.CreateTemp(".", "state.*.tmp")
		must(err)
		_, err = file.WriteString("x")
		must(err)
		must(file.Sync())
		must(file.Close())
		must(os.Rename(file.Name(), "state"))
	}
}
