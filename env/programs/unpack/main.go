// Unpack puts programs of a Debian suite into DIR/bin, without installing them. It does nothing if DIR
// exists. The tests use it, through make versions, to get newer servers than the system has.
//
// Usage:
//
//	unpack DIR SUITE PACKAGE...
package main

import (
	"context"
	"log"
	"os"
	"path/filepath"

	"lockcost/env/programs"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: unpack DIR SUITE PACKAGE...")
	}
	dir, err := filepath.Abs(os.Args[1])
	if err == nil {
		err = programs.UnpackSuite(context.Background(), dir, os.Args[2], os.Args[3:])
	}
	if err != nil {
		log.Fatalf("unpacking %s: %v", os.Args[1], err)
	}
}
