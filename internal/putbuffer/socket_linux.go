package putbuffer

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// askWait is how long a connection may take to show its proof.
	askWait = 3 * time.Second
	// acceptPause is the pause after an error of accept, such as a lack of descriptors.
	acceptPause = 50 * time.Millisecond
)

// bufferSocket hands out one buffer. Its address and the proof that it asks for are both hashes of the
// buffer's name. So a stranger who sees the address, or takes it after the release, never learns the name.
type bufferSocket struct {
	listener *net.UnixListener
	proof    [sha256.Size]byte
	rights   []byte // the buffer's descriptor, as a control message
	askers   *askers
	stopped  chan struct{}

	accepting, answering sync.WaitGroup
}

// serve hands out a buffer's file until stop is called. The file must stay open until stop has returned.
func serve(file *os.File, a *askers) (stop func(), err error) {
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: addressOf(file.Name())})
	if errors.Is(err, os.ErrPermission) { // a sandbox forbids it
		return nil, errors.ErrUnsupported
	}
	if err != nil {
		return nil, err
	}
	s := &bufferSocket{
		listener: listener, proof: proofOf(file.Name()), askers: a, stopped: make(chan struct{}),
		rights: syscall.UnixRights(int(file.Fd())),
	}
	s.accepting.Go(s.accept)
	return s.stop, nil
}

func addressOf(name string) string {
	hash := sha256.Sum256([]byte("address " + name))
	return "@snakepit-buffer-" + hex.EncodeToString(hash[:16])
}

func proofOf(name string) [sha256.Size]byte { return sha256.Sum256([]byte("proof " + name)) }

func (s *bufferSocket) accept() {
	for {
		conn, err := s.listener.AcceptUnix()
		if err == nil {
			s.askers.add(conn, s.listener)
			s.answering.Go(func() { s.answer(conn) })
			continue
		}
		select {
		case <-s.stopped:
			return
		case <-time.After(acceptPause):
		}
	}
}

// answer sends one byte, and with it the descriptor if the proof is right.
func (s *bufferSocket) answer(conn *net.UnixConn) {
	defer s.askers.drop(func(a asker) bool { return a.conn == conn })
	if err := conn.SetDeadline(time.Now().Add(askWait)); err != nil {
		return
	}
	var proof [sha256.Size]byte
	if _, err := io.ReadFull(conn, proof[:]); err != nil {
		return
	}
	var rights []byte
	if subtle.ConstantTimeCompare(proof[:], s.proof[:]) == 1 {
		rights = s.rights
	}
	_, _, _ = conn.WriteMsgUnix([]byte{0}, rights, nil) // a worker without an answer asks again
}

func (s *bufferSocket) stop() {
	close(s.stopped)
	_ = s.listener.Close() // an abstract socket leaves nothing behind
	s.accepting.Wait()
	s.askers.drop(func(a asker) bool { return a.at == s.listener })
	s.answering.Wait()
}
