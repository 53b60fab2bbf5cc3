package main

import (
	"os"
	"testing"

	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(parts()...)
	status := m.Run()
	_ = os.RemoveAll(buildDir)
	os.Exit(status)
}
