// Runs a lock library for Go as `peers` asks; its beginning says how.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	goredislib "github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type lock struct{ acquire, release func() error }

type newLock func(name string) lock

// Prepares a worker, which waits for a lock for so long at most.
type newWorker func(worker int, wait time.Duration) newLock

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return value
}

// By default go-redis waits 5 s for a reply, and tries three more times.
func connect(uri string, limit time.Duration) *goredislib.Client {
	options := must(goredislib.ParseURL(uri))
	options.ReadTimeout, options.MaxRetries = limit, -1
	return goredislib.NewClient(options)
}

func useRedsync(uris []string, limit time.Duration) newWorker {
	var pools []redis.Pool
	for _, uri := range uris {
		pools = append(pools, goredis.NewPool(connect(uri, limit)))
	}
	rs := redsync.New(pools...)
	return func(int, time.Duration) newLock {
		return func(name string) lock {
			mutex := rs.NewMutex(name)
			return lock{mutex.Lock, func() error { _, err := mutex.Unlock(); return err }}
		}
	}
}

func useRedislock(uris []string, limit time.Duration) newWorker {
	locker, ctx := redislock.New(connect(uris[0], limit)), context.Background()
	return func(int, time.Duration) newLock {
		return func(name string) lock {
			var held *redislock.Lock
			return lock{
				func() (err error) { held, err = locker.Obtain(ctx, name, 10*time.Second, nil); return },
				func() error { return held.Release(ctx) }}
		}
	}
}

// Contenders need sessions of their own. Requests need a deadline: without one, those to a frozen
// member wait until it goes on.
func useEtcd(uris []string, limit time.Duration) newWorker {
	client := must(clientv3.New(clientv3.Config{Endpoints: uris, DialTimeout: 5 * time.Second}))
	sessions := map[int]*concurrency.Session{}
	return func(worker int, wait time.Duration) newLock {
		if sessions[worker] == nil {
			sessions[worker] = must(concurrency.NewSession(client))
		}
		session := sessions[worker]
		within := func(limit time.Duration, request func(context.Context) error) func() error {
			return func() error {
				ctx, cancel := context.WithTimeout(context.Background(), limit)
				defer cancel()
				return request(ctx)
			}
		}
		return func(name string) lock {
			mutex := concurrency.NewMutex(session, name)
			return lock{within(wait, mutex.Lock), within(limit, mutex.Unlock)}
		}
	}
}

func work(worker int, next func() lock, end, hold, pause time.Duration, start time.Time) string {
	var lines strings.Builder
	fail := func(err error) { fmt.Fprintf(&lines, "error %s\n", strings.Split(err.Error(), "\n")[0]) }
	for wanted := time.Duration(0); time.Since(start) < end; {
		mine := next()
		if err := mine.acquire(); err != nil {
			fail(err)
			continue
		}
		held := time.Since(start)
		time.Sleep(hold + pause)
		left := time.Since(start)
		if err := mine.release(); err != nil {
			fail(err)
		}
		ended := time.Since(start)
		fmt.Fprintln(&lines, "lock", worker, wanted.Microseconds(), held.Microseconds(), left.Microseconds(),
			ended.Microseconds())
		time.Sleep(pause)
		wanted = time.Since(start)
	}
	return lines.String()
}

func main() {
	limit := time.Duration(must(strconv.Atoi(os.Args[2]))) * time.Millisecond
	libraries := map[string]func([]string, time.Duration) newWorker{
		"redsync": useRedsync, "redislock": useRedislock, "etcd": useEtcd}
	prepare := libraries[os.Args[1]](os.Args[3:], limit)
	fmt.Println("ready")
	for {
		var name string
		var workers, holdMs, newNames, pauseMs int
		var seconds float64
		if _, err := fmt.Scan(&name, &workers, &seconds, &holdMs, &newNames, &pauseMs); err != nil {
			return
		}
		locks := make([]func() lock, workers)
		for i := range locks {
			stem, wait, cycle := name+strconv.Itoa(i), limit, 0
			if holdMs > 0 {
				stem, wait = name, 30*time.Second
			}
			lockOf := prepare(i, wait)
			locks[i] = func() lock {
				cycle++
				if newNames == 0 || (pauseMs > 0 && cycle%10 == 0) {
					return lockOf(stem)
				}
				return lockOf(stem + ":" + strconv.Itoa(cycle))
			}
		}
		results := make([]string, workers)
		var all sync.WaitGroup
		start := time.Now()
		for i := range locks {
			all.Go(func() {
				results[i] = work(i, locks[i], time.Duration(seconds*1e9), time.Duration(holdMs)*time.Millisecond,
					time.Duration(pauseMs)*time.Millisecond, start)
			})
		}
		all.Wait()
		fmt.Print(strings.Join(results, ""))
		fmt.Println("done")
	}
}
