//go:build integration && linux

package deploys_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

const (
	backUp  = "cluster backup " + bucketURL
	restore = "cluster restore " + bucketURL
)

var everySecond = []string{"--set=backup_dir=" + bucketURL, "--set=backup_interval=1s", "--set=backup_keep=1"}

func (s *site) memoryHost(args ...string) *node {
	s.Helper()
	return s.host("h", append([]string{"-c", s.memoryCode() + "/snakepit.yaml"}, args...)...)
}

// awaitBackup returns once a backup is written that has begun after the call.
func (s *site) awaitBackup() {
	s.Helper()
	newest := func() string { return slices.Max(append(s.backups(), "")) }
	for range 2 {
		before := newest()
		s.eventually("a backup is written", func() bool { return newest() > before })
	}
}

// dataChunks lists the files that have what one call of fill writes by default.
func (s *site) dataChunks(folder string) []string {
	return slices.DeleteFunc(s.glob(folder+"chunks/*"), func(path string) bool {
		file, err := os.Stat(path)
		return err != nil || file.Size() != 100_000
	})
}

func TestEmptyHostLeavesTheBucketToItsRestore(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.startS3()
	h := s.memoryHost(everySecond...)
	digest := h.fill("ann", "seed=1")
	s.awaitBackup()
	h.stop()
	h.loseDisk()
	before := s.glob(prefixDir + "*/*")

	h.start()
	h.fill("ann", "seed=2")
	s.has(h.await("status", "another cluster"), "cluster restore…no good backup")
	h.want(backUp, "exit 1…wrong_cluster")
	h.stop()
	if after := s.glob(prefixDir + "*/*"); !slices.Equal(before, after) {
		t.Fatalf("the bucket had %v, and has %v", before, after)
	}
	h.want(restore, "exit 0…sessions=1")
	h.start()
	h.want("call digest --session ann", digest)
	s.awaitBackup()
	h.want("status", "!backup")
}

func TestOnlyAWholeBackupInTheBucketIsRestoredUnasked(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	store := s.startS3("--dir-cache-time=5ms") // It sees what the test does to its files. With 0s, rclone spins and hardly answers.
	h := s.memoryHost("--set=backup_keep=2")
	replace := "sessions restore " + bucketURL + " ann --replace"
	h.want(replace, "exit 1…has no backup")
	first := h.fill("ann", "seed=1")
	h.want(backUp, "exit 0")
	firstChunk := s.dataChunks(prefixDir)[0]

	t.Log("a backup is cut off before its index, and the next uses its chunks")
	second := h.fill("ann", "seed=2")
	store.inject(func(w http.ResponseWriter, r *http.Request) bool {
		return isRequest(r, "PUT", "backups") && refuse(w, 403, "AccessDenied")
	})
	h.want(backUp, "!exit 0…403 AccessDenied")
	store.inject(nil)
	h.want(replace, "exit 0")
	h.want("call digest --session ann", first)
	h.fill("ann", "seed=2")
	store.uploaded.Store(0)
	h.want(backUp, "exit 0")
	if sent := store.uploaded.Load(); sent >= 100_000 {
		t.Errorf("%d bytes were uploaded", sent)
	}

	t.Log("a chunk is damaged, then missing, and then uploaded again")
	chunk := slices.DeleteFunc(s.dataChunks(prefixDir), func(path string) bool { return path == firstChunk })[0]
	s.check(os.WriteFile(chunk, make([]byte, 100_000), 0o600))
	other := &node{site: s, name: "other"}
	other.want(restore, "!exit 0…no intact chunk")
	h.want(replace, "!exit 0…no intact chunk")
	s.check(os.Remove(chunk))
	other.want(restore, "exit 0…needs chunks…reading the backup "+s.backups()[0])
	other.want(restore+" --backup "+s.backups()[1], "exit 0…is empty: 1")
	other.want(restore+" --backup none", "exit 1…"+s.backups()[0])
	h.want(backUp, "exit 0")
	if chunks := s.dataChunks(prefixDir); len(s.backups()) != 2 || len(chunks) != 1 {
		t.Errorf("pruning has left %v with %v", s.backups(), chunks)
	}

	t.Log("partial backups don't displace the whole one")
	h.fill("ann", "seed=3")
	h.stop() // The worker of a session that is awake would write its lost checkpoint again.
	for _, path := range s.dataChunks("h/memory/") {
		s.check(os.RemoveAll(path))
	}
	h.start()
	for range 3 {
		h.want(backUp, "exit 1…lacks the memory of 1 sessions")
	}
	h.want(replace, "exit 0…passing over")
	h.want("call digest --session ann", second)
}

func TestBucketIsPagedRetriedAndAskedForEncryption(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	for i := range 1001 {
		s.write(fmt.Sprintf("%schunks/%064x-OLD", prefixDir, i), "unused")
	}
	s.write(prefixDir+"chunks/notes.txt", "not of a backup")
	store := s.startS3()
	h := s.memoryHost("--set=backup_kms_key=alias/shop", "--set=backup_memory=false")
	other := &node{site: s, name: "other"}
	h.fill("ann", "seed=1")
	h.want(backUp+"/bare", "exit 0…with_memory=0")
	other.want(restore+"/bare", "exit 0…is empty: 1")

	var seen sync.Map
	var pages atomic.Int64
	store.inject(func(w http.ResponseWriter, r *http.Request) bool {
		const header = "X-Amz-Server-Side-Encryption"
		if r.Method == http.MethodPut && (r.Header.Get(header) != "aws:kms" || r.Header.Get(header+"-Aws-Kms-Key-Id") != "alias/shop") {
			t.Errorf("%s isn't to be encrypted", r.URL)
		}
		if r.URL.Query().Has("continuation-token") {
			pages.Add(1)
		}
		if _, isRepeated := seen.LoadOrStore(r.Method+r.URL.String(), true); isRepeated || r.Method == http.MethodDelete {
			return false
		}
		if isRequest(r, "GET", "chunks") {
			w.Header().Set("Content-Length", "100000") // The answer breaks off.
			return true
		}
		return refuse(w, 503, "SlowDown")
	})
	h.want(backUp+" --memory", "exit 0…with_memory=1")
	other.want(restore, "exit 0…!empty")
	if left := s.glob(prefixDir + "chunks/*-OLD"); pages.Load() == 0 || len(left) > 0 || len(s.glob(prefixDir+"chunks/notes.txt")) == 0 {
		t.Errorf("after %d further pages, %d unused chunks are left, or notes.txt is gone", pages.Load(), len(left))
	}

	store.inject(nil)
	h.want("cluster backup s3://missing/shop", "exit 1…NoSuchBucket")
	h.want("cluster backup s3://id:"+keySecret+"@vault", "exit 2…AWS_ACCESS_KEY_ID…!"+keySecret)
	other.want("serve app/tools.py --set backup_dir=s3://id:"+keySecret+"@vault", "exit 2…AWS_ACCESS_KEY_ID…!"+keySecret)
	other.want("serve app/tools.py --set backup_encryption=AES256 --set backup_kms_key=k", "exit 2…needs backup_encryption: aws:kms")
	s.env = append(s.env, "AWS_SECRET_ACCESS_KEY=wrong")
	other.want(restore, "!exit 0…SignatureDoesNotMatch")
}

func TestTroubleOfTheBucketIsToldAndDelaysNoCall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	store := s.startS3()
	nodes := s.threeNodes(everySecond...)
	nodes[0].want("deploy "+s.memoryCode(), "exit 0")
	s.awaitBackup()
	isTold := func(text string) {
		for i, n := range nodes {
			for _, command := range []string{"status", "cluster status"} {
				s.has(n.await(command, text), "the last good backup is…!"+keyID+"…!"+keySecret)
			}
			n.fill("ann", fmt.Sprint("seed=", i))
		}
	}

	hanging, goOn := context.WithCancel(t.Context())
	defer goOn()
	store.inject(func(_ http.ResponseWriter, r *http.Request) bool {
		if isRequest(r, "PUT", "chunks") {
			<-hanging.Done()
		}
		return false
	})
	isTold("slow")
	goOn()
	store.inject(func(w http.ResponseWriter, r *http.Request) bool {
		return r.Method == http.MethodDelete && refuse(w, 403, "AccessDenied")
	})
	isTold("can't be removed")
	store.inject(func(w http.ResponseWriter, _ *http.Request) bool { return refuse(w, 403, "InvalidAccessKeyId") })
	isTold("403 InvalidAccessKeyId")
	store.inject(nil)
	s.awaitBackup()
	nodes[0].want("cluster status", "!InvalidAccessKeyId")
	store.proxy.Close()
	isTold("connection refused")
	for _, n := range nodes {
		log, err := os.ReadFile(filepath.Join(s.dir, n.name+".log"))
		s.check(err)
		s.has(string(log), "!"+keyID+"…!"+keySecret)
	}
}

func TestLateDeletionsOfAFormerLeaderHarmNoBackupInTheBucket(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	store := s.startS3()
	nodes := s.threeNodes("--set=backup_keep=1")
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.want("deploy "+s.memoryCode(), "exit 0")
	digest := n2.fill("ann", "seed=1")
	n1.want(backUp, "exit 0")
	chunk := s.dataChunks(prefixDir)[0]

	t.Log("a node prunes, becomes the leader meanwhile, and dies while a deletion is on its way")
	n2.fill("ann", "seed=2")
	delayed, deliver := context.WithCancel(t.Context())
	defer deliver()
	var isHeld, isDelivered atomic.Bool
	store.inject(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodDelete || filepath.Base(r.URL.Path) != filepath.Base(chunk) {
			return false
		}
		isHeld.Store(true)
		<-delayed.Done()
		store.real.ServeHTTP(w, r.WithContext(t.Context())) //nolint:contextcheck // the request outlives its sender
		isDelivered.Store(true)
		return true
	})
	pruning := s.begin(n3.command("cluster", "backup", bucketURL))
	s.eventually("the deletion is sent", isHeld.Load)
	n1.want("cluster transfer n3", "exit 0")
	n2.fill("ann", "seed=1")
	n3.kill()
	s.has(pruning(), "!exit 0")
	store.inject(nil)

	t.Log("both other nodes back up that chunk's content at once")
	second := s.begin(n2.command("cluster", "backup", bucketURL))
	n1.want(backUp, "exit 0…waiting")
	s.has(second(), "exit 0")
	deliver()
	s.eventually("the deletion arrives", isDelivered.Load)
	n1.loseDisk()
	n2.loseDisk()
	n1.want(restore, "exit 0…!passing over")
	n1.start()
	n1.want("call digest --session ann", digest)
}

func TestLostSessionGetsOlderMemoryAndSetsNoOtherBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.startS3()
	h := s.memoryHost("--set=backup_keep=1")
	h.fill("ann", "seed=1", "size=10")
	h.fill("gone", "seed=1", "size=10")
	older := h.fill("bob", "seed=2", "size=10")
	h.want(backUp, "exit 0")
	whole := s.backups()[0]
	h.want("sessions close gone", "exit 0")
	h.fill("bob", "seed=3")
	h.stop()
	for _, path := range s.dataChunks("h/memory/") {
		s.check(os.Remove(path))
	}
	h.start()
	var newest string
	for seed := range 3 {
		newest = h.fill("ann", fmt.Sprint("seed=", 4+seed), "size=10")
		h.want(backUp, "exit 1…lacks the memory of 1 sessions…from an older backup")
	}
	wantRestored := func() {
		h.want("call digest --session ann", newest)
		h.want("call has_loss --session ann", "false")
		h.want("call digest --session bob", older)
		h.want("call has_loss --session bob", "true")
		h.want("sessions", "!gone")
	}
	h.want("sessions restore "+bucketURL+" ann --replace", `exit 0…!session "bob",`)
	h.want("sessions restore "+bucketURL+" --replace", `exit 0…session "bob", …`+whole+"…!is empty")
	wantRestored()
	h.loseDisk()
	h.want(restore, `exit 0…sessions=2…session "bob", …`+whole+"…!is empty")
	h.start()
	wantRestored()
}

func TestRehearsalLeavesThePrefixToProduction(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	s.startS3()
	knobs := []string{"-c", s.memoryCode() + "/snakepit.yaml", "--set=backup_dir=" + bucketURL, "--set=backup_keep=1"}
	h := s.host("h", knobs...)
	h.fill("ann", "seed=1")
	h.want(backUp, "exit 0")
	before := s.glob(prefixDir + "*/*")

	(&node{site: s, name: "rehearsal"}).want(restore, "exit 0…!rehearsal,")
	rehearsal := s.host("rehearsal", knobs...)
	rehearsal.fill("ann", "seed=2")
	rehearsal.want(backUp, "exit 0")
	for _, path := range before {
		_, err := os.Stat(path)
		s.check(err)
	}
	other := &node{site: s, name: "other"}
	other.want(restore, "exit 0…if that was a rehearsal, --backup "+s.backups()[0])

	digest := h.fill("ann", "seed=3")
	h.want(backUp, "exit 0")
	rehearsal.stop()
	rehearsal.start()
	rehearsal.want(backUp, "exit 1…wrong_cluster…keeps the prefix")
	h.loseDisk()
	h.want(restore, "exit 0…!rehearsal")
	h.start()
	h.want("call digest --session ann", digest)
}

func TestSyncCallsGetTheirCopiesWhileASecondNodeJoins(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	first := s.member("n1", nil)
	first.want("deploy "+s.memoryCode(), "exit 0")
	first.fill("ann", "seed=1")
	var hasJoined atomic.Bool
	var callers sync.WaitGroup
	defer callers.Wait()
	defer hasJoined.Store(true)
	for _, session := range []string{"ann", "bob"} {
		callers.Go(func() {
			for seed := 0; !hasJoined.Load(); seed++ {
				if out, err := first.command("call", "fill", "--session", session, fmt.Sprint("seed=", seed)).CombinedOutput(); err != nil {
					t.Errorf("%v: %s", err, out)
				}
			}
		})
	}
	s.member("n2", first)
}

func TestChunksThatTheStoreHasArchivedAreUploadedAgain(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newSite(t)
	store := s.startS3()
	h := s.memoryHost()
	digest := h.fill("ann", "seed=1")
	h.want(backUp, "exit 0")
	other := &node{site: s, name: "other"}
	store.archive(s.backups()[0])
	other.want(restore, "!exit 0…InvalidObjectState…lifecycle rule…!AWS_ACCESS_KEY_ID")
	store.archive(filepath.Base(s.dataChunks(prefixDir)[0]))
	other.want(restore, `exit 0…has archived…session "ann"…is empty: 1`)
	h.want(backUp, "exit 0")
	h.want("sessions restore "+bucketURL+" --replace", "exit 0…!archived…!is empty")
	h.want("call digest --session ann", digest)
}
