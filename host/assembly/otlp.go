//go:build !snakepit_nootlp

package assembly

// checkOTLP accepts every configuration, because this program has the exporters.
func (*settings) checkOTLP() error { return nil }
