// Package testdisk gives tests a small disk that they can fill up or make read-only. It needs Linux and root.
package testdisk
