package driver

import "slices"

// maxFormerPools is how many of its former pools a session remembers.
const maxFormerPools = 8

// AnswersTo reports whether a call that names a pool reaches the session. It does if the session is or was in that pool.
func (s Session) AnswersTo(pool string) bool {
	return s.Pool == pool || slices.Contains(s.FormerPools, pool)
}

// MovedTo returns the session as it is in another pool, where it has no home yet.
func (s Session) MovedTo(pool string) Session {
	former := slices.DeleteFunc(slices.Concat(s.FormerPools, []string{s.Pool}), func(name string) bool { return name == pool })
	s.Pool, s.Home, s.FormerPools = pool, "", nil
	if len(former) > 0 {
		s.FormerPools = former[max(len(former)-maxFormerPools, 0):]
	}
	return s
}
