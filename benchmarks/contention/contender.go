// Contends for etcd's mutex, with a client and a session for each worker. fleet.py describes the protocol.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sys/unix"
)

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return value
}

var process = os.Getpid()

func report(worker int, event string) {
	var now unix.Timespec
	must(0, unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	fmt.Printf("%d.%d %d %s\n", process, worker, now.Nano(), strings.Split(event, "\n")[0])
}

func work(worker int, mutex *concurrency.Mutex, hold, rest time.Duration) {
	for {
		report(worker, "called")
		if err := mutex.Lock(context.Background()); err != nil {
			report(worker, "error "+err.Error())
			continue
		}
		report(worker, "granted")
		time.Sleep(hold)
		report(worker, "left")
		if err := mutex.Unlock(context.Background()); err != nil {
			report(worker, "error "+err.Error())
		}
		time.Sleep(rest)
	}
}

func main() {
	mutexes := make([]*concurrency.Mutex, must(strconv.Atoi(os.Args[2])))
	hold, rest := must(time.ParseDuration(os.Args[3]+"ms")), must(time.ParseDuration(os.Args[4]+"ms"))
	for i := range mutexes {
		client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")}))
		mutexes[i] = concurrency.NewMutex(must(concurrency.NewSession(client)), "contended")
	}
	report(0, "ready")
	input := make([]byte, 1)
	must(os.Stdin.Read(input))
	for i, mutex := range mutexes {
		go work(i, mutex, hold, rest)
	}
	os.Stdin.Read(input)
}
