// Package nearest (not for users) finds the name that someone who mistyped one most likely meant.
//
// Its exported names stay for the releases' sake, and none are added.
package nearest
