package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/anishathalye/porcupine"
)

// An event is a line of a process's file:
//
//	THREAD KIND NAME SLOT/SLOTS TOKEN CALL RETURN
//
// The kinds write, read and downgrade are calls that succeeded. The kind held says that held() was
// true at that time. Times are nanoseconds on one clock. A thread has one lock at a time.
type event struct {
	thread         int
	kind, name     string
	slot, slots    int
	token          uint64
	call, returned int64
	// The client never saw this grant as held, so it may have expired before the call returned.
	unused bool
}

// lock names the part of the history that an event belongs to. Each slot is a lock of its own.
func (e event) lock() string {
	if e.slots == 1 {
		return e.name
	}
	return fmt.Sprintf("%s-%d", e.name, e.slot)
}

func readThreads(path string) (map[int][]event, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	threads := map[int][]event{}
	lines := strings.Split(string(text), "\n")
	for i, line := range lines[:len(lines)-1] { // A kill can cut the last line short.
		var e event
		_, err := fmt.Sscanf(line, "%d %s %s %d/%d %d %d %d",
			&e.thread, &e.kind, &e.name, &e.slot, &e.slots, &e.token, &e.call, &e.returned)
		known := e.acquires() || (e.kind == "held" || e.kind == "downgrade") && threads[e.thread] != nil
		if err != nil || !known || e.returned < e.call {
			return nil, fmt.Errorf("%s:%d: not an event: %q", path, i+1, line)
		}
		threads[e.thread] = append(threads[e.thread], e)
	}
	return threads, nil
}

func (e event) acquires() bool { return e.kind == "write" || e.kind == "read" }

// operationsOf ends each hold when held() was last true. So a release, an expiry and a kill look
// the same, and the model needs no clock.
func operationsOf(client int, events []event) (operations []porcupine.Operation) {
	for i, e := range events {
		last := i+1 == len(events) || events[i+1].acquires()
		if e.kind == "downgrade" {
			// It lets readers in before its own token is final, so one of them may get a smaller one.
			opens := e
			opens.kind = "open"
			operations = append(operations,
				porcupine.Operation{ClientId: client, Input: opens, Call: e.call, Return: e.returned})
		}
		switch {
		case e.kind != "held":
			e.unused = last
		case last:
			e.kind = "end"
		default:
			continue
		}
		operations = append(operations,
			porcupine.Operation{ClientId: client, Input: e, Call: e.call, Return: e.returned})
	}
	return operations
}

// readHistories returns the operations of all processes, by lock.
func readHistories(directory string) (map[string][]porcupine.Operation, error) {
	files, err := os.ReadDir(directory)
	if err != nil {
		return nil, err
	}
	histories := map[string][]porcupine.Operation{}
	client := 0
	for _, file := range files {
		if filepath.Ext(file.Name()) != ".history" {
			continue
		}
		threads, err := readThreads(filepath.Join(directory, file.Name()))
		if err != nil {
			return nil, err
		}
		for _, events := range threads {
			for _, operation := range operationsOf(client, events) {
				lock := operation.Input.(event).lock()
				histories[lock] = append(histories[lock], operation)
			}
			client++
		}
	}
	if len(histories) == 0 {
		return nil, fmt.Errorf("%s has no grants", directory)
	}
	return histories, nil
}
