// Package sockets does with sockets what package net doesn't.
//
// [ShortBases] names the folders that take Unix sockets whose usual folder has too long a path. Python's side
// is snakepit/_values/socketdir.py. A [Listener] outlives the removal of its socket from such a folder.
//
// [PeerOf] tells which process is at the other end of a Unix socket. [WriteWithFiles] and [FileReader] pass
// open files with the bytes of a Unix socket. Other connections carry only the bytes.
//
// [RawTCP] reads and writes a connection by package rawio. With ordinary system calls, each message to an idle
// program would wake the runtime's monitor thread.
//
// # Concurrency
//
// Any goroutine may call the functions, and the methods of a Listener.
package sockets
