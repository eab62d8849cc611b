// Package mcptool presents a tool to MCP clients: its schemas, its running calls and its results.
//
// # Schemas
//
// [InputSchema] and [OutputSchema] rewrite the schemas of tools into the part of JSON Schema that MCP clients
// and the providers of models accept. A rewritten schema accepts every value that the original accepts.
//
// # Jobs
//
// [Jobs] holds the calls of MCP clients while they run. A call outlasts its request if it's a task, or if it
// asks the client a question. Requests therefore visit a job and take its news. Visits and news are plain data,
// so a request on another node can make a visit too.
//
// # Results
//
// [CompactResult] turns the result of a tool into MCP's content. Files at any depth become blocks of their own, so
// that a model sees a picture and doesn't read its bytes.
//
// PNG, JPEG, GIF, WebP and audio are blocks of their kind. Other images and empty files are resources, since
// providers refuse them. In a result's JSON, a URI such as snakepit://result/swatch/1/image.png stands for the
// bytes of a file. Only [Result] has those bytes a second time, in its structured content.
//
// # Concurrency
//
// Each job has one goroutine, for which [Jobs.Close] waits.
package mcptool
