package sdk

import "os/exec"

// interruptGroup leaves it at ending the program: Windows has no groups to interrupt.
func interruptGroup(*exec.Cmd) {}
