package socket

import "net"

const isWindows = true

// lockFolder does nothing: a folder can't be locked here.
func lockFolder(string) (release func()) { return func() {} }

// listenWith listens at a path. On Windows the folder's access list says who can connect.
func listenWith(path string, _ socketAccess) (net.Listener, error) { return net.Listen("unix", path) }

func (socketAccess) apply(string) error { return nil }
