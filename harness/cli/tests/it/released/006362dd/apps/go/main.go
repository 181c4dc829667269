// danso starts this program as the model, the client and the service of seats.toml.
package main

import (
	"log"
	"os"

	"app/danso"
)

func main() {
	switch args := os.Args[1:]; {
	case len(args) == 1 && args[0] == "model":
		danso.ServeModel(Seat{})
	case len(args) == 1 && args[0] == "client":
		danso.ServeClient(NewClient)
	case len(args) == 3 && args[0] == "serve":
		log.Fatal(serve(args[1], args[2]))
	default:
		log.Fatal("usage: app model | client | serve ADDRESS FOLDER")
	}
}
