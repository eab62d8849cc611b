// Package media tells the media type and the safe name of a file, and makes a picture file of a result that is
// an array of pixels, as Pillow's images are. It also names the outputs of a cell that are neither text nor pictures.
package media
