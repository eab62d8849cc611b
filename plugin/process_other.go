//go:build !linux

package plugin

import "github.com/snakepit-go/snakepit/internal/driver"

// askForStack does nothing: these systems have no unused signal that ends every program without a
// core dump.
func askForStack(driver.Process) bool { return false }

func wantsCPU(int) bool { return false }

func limit(int) {}
