// Package media tells the media type and the safe name of a file, and makes a picture file of a result that is
// an array of pixels, as Pillow's images are.
package media
