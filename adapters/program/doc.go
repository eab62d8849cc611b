// Package program (not for users) finds the executables that adapters name. It doesn't import os/exec: an
// adapter starts no process. It owns nothing.
//
// Its exported names stay for the releases' sake, and none are added.
package program
