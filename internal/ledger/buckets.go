package ledger

import (
	bolt "go.etcd.io/bbolt"
)

// The buckets of the file.
const (
	metaBucket    = "meta"
	workersBucket = "workers"
)

// makeBuckets makes the buckets that are missing, and returns the meta bucket.
func makeBuckets(tx *bolt.Tx) (*bolt.Bucket, error) {
	if _, err := tx.CreateBucketIfNotExists([]byte(workersBucket)); err != nil {
		return nil, err
	}
	return tx.CreateBucketIfNotExists([]byte(metaBucket))
}

// rows reads a bucket in the order of its keys. A bucket that was never made has no rows.
func rows[T any](tx *bolt.Tx, bucket string, read func(key, raw []byte) T) []T {
	b := tx.Bucket([]byte(bucket))
	if b == nil {
		return nil
	}
	var all []T
	c := b.Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		all = append(all, read(k, v))
	}
	return all
}
