// Package program finds the executables that adapters name. It doesn't import os/exec: an
// adapter starts no process. It owns nothing.
package program
