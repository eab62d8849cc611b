// Package forms reads the extensions in which a worker answers a call that has a driver.Form. They stand in the
// place of a whole result or chunk, and no caller ever gets them. proto/VALUES.md describes them.
//
// The functions return parts of their input where they can, so the input must not change afterwards.
package forms
