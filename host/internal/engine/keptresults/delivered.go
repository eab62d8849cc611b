package keptresults

import (
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

// MarkDelivered says that a caller has got a result, which may give way to others from now on.
func (s *Store) MarkDelivered(key replicated.ClaimKey) {
	if s.markDelivered(key) {
		s.journal.Load().addDelivery(key, s.Expiry(key))
	}
}

func (s *Store) markDelivered(key replicated.ClaimKey) (isNews bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rows[key]
	if r.charge == 0 || r.isCopy || r.isDelivered {
		return false
	}
	r.isDelivered = true
	s.rows[key] = r
	s.delivered = append(s.delivered, key)
	s.deliveredBytes += r.charge
	return true
}

// Delivered lists the results that may give way, in that order.
func (s *Store) Delivered() (keys []replicated.ClaimKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range s.delivered {
		if s.rows[key].isDelivered {
			keys = append(keys, key)
		}
	}
	return keys
}

// makeRoom drops delivered results while the room is overdrawn, and reports whether that was enough.
func (s *Store) makeRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.room.Load()+s.deliveredBytes < 0 {
		return false
	}
	for s.room.Load() < 0 && len(s.delivered) > 0 {
		key := s.delivered[0]
		s.delivered = s.delivered[1:]
		if r := s.rows[key]; r.isDelivered {
			s.drop(key, r)
		}
	}
	return true
}

// drop keeps only the fact that a call has run. The mutex is held.
func (s *Store) drop(key replicated.ClaimKey, r row) {
	whole := &Result{}
	_ = proto.Unmarshal(r.data, whole)         // Add has encoded it
	data, _ := proto.Marshal(droppedOf(whole)) // It has no field that wasn't encoded before.
	s.release(r)
	s.hasGivenWay.Store(true)
	s.rows[key] = row{data: data, expires: r.expires}
}

// trimDelivered forgets the first keys while their results are gone. The mutex is held.
func (s *Store) trimDelivered() {
	for len(s.delivered) > 0 && !s.rows[s.delivered[0]].isDelivered {
		s.delivered = s.delivered[1:]
	}
	if len(s.delivered) == 0 {
		s.delivered = nil
	}
}
