package rpc

import (
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// resultsServer takes the results that other nodes send.
type resultsServer struct {
	snakepitv1.UnimplementedResultsServer

	peers *PeerServer
}

// Take implements snakepitv1.ResultsServer.
func (s resultsServer) Take(stream snakepitv1.Results_TakeServer) (err error) {
	defer func() { err = peerOutcome(s.peers.log, "Results.Take", recover(), err) }()
	engine, err := s.peers.boundEngine()
	if err != nil {
		return err
	}
	return engine.KeptResults().Receive(stream)
}
