// Package httptool reads a tool's arguments from an HTTP request, and describes those requests in OpenAPI.
//
// It turns what isn't a JSON body into a tool's arguments and chunks: a query, a multipart form, or a raw file.
// These have no types of their own, so the tool's types decide what a text means. A text that fits no type is
// passed on as it is, and the worker lists it with the other faults.
//
// # Texts
//
// A text stays as it is for str, for a union with str, and without a type. A bool is true, 1, on or yes, or
// their opposites. None is null or an empty text. A list is its name once for each item, or a JSON array unless
// the items are texts. While a reload changes a parameter's type, a text may be read by the old type and
// checked by the new one. That call is refused with 422, and hasn't run.
//
// # Files
//
// A raw body needs a tool with one parameter that takes a file, or one required one. Its name comes from
// Content-Disposition, or else is "upload". An uploaded file's name loses its folders and control characters.
// Text is UTF-8 unless a byte order mark or a charset says otherwise, and an unknown charset gets 415.
//
// # Streams
//
// A form's stream goes to a nameless file in TMPDIR if other arguments come after it. So does any stream behind
// a proxy with HTTP/1 whose answer is a stream too. Otherwise a client that asks for such an answer must read
// while it sends.
//
// # OpenAPI
//
// [OpenAPI] describes a host's tools as an OpenAPI 3.1 document. It rewrites their JSON Schemas into the forms
// from which generators make good clients.
//
// An operation's id is its tool's name, or POOL.TOOL if two pools have that name. The id of a GET ends in
// ".get". Each class and enum is one component with its own name, and File is NamedFile. A class whose result
// differs from its argument is NAME-Input and NAME-Output. Different classes with one name are TOOL.NAME.
//
// # Errors
//
// Errors are refusals of package web. A [Chunks] gives io.EOF only after a body that was whole, so a tool never
// takes a part of an upload for all of it.
package httptool
