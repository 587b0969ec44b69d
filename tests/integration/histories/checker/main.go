// The checker asks Porcupine whether the histories in a directory are linearizable. For each lock
// that fails, it leaves Porcupine's diagram there. Exit code 1: a lock failed; 2: bad input.
package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeout = 2 * time.Minute

func judge(history []porcupine.Operation, diagram string) (verdict string, ok bool) {
	model := lockModel(true)
	switch porcupine.CheckOperationsTimeout(model, history, timeout) {
	case porcupine.Ok:
		return "linearizable", true
	case porcupine.Unknown:
		return "FAILED: no verdict in time", false
	}
	verdict = "FAILED: a fencing token did not grow"
	if plain := lockModel(false); porcupine.CheckOperationsTimeout(plain, history, timeout) == porcupine.Illegal {
		model, verdict = plain, "FAILED: too many holders"
	}
	_, info := porcupine.CheckOperationsVerbose(model, history, timeout)
	if err := porcupine.VisualizePath(model, info, diagram); err != nil {
		return fmt.Sprintf("%s (%v)", verdict, err), false
	}
	return fmt.Sprintf("%s, see %s", verdict, diagram), false
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: history_checker DIRECTORY")
		os.Exit(2)
	}
	histories, err := readHistories(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "history_checker:", err)
		os.Exit(2)
	}
	code := 0
	for _, lock := range slices.Sorted(maps.Keys(histories)) {
		counts := map[string]int{}
		for _, operation := range histories[lock] {
			counts[operation.Input.(event).kind]++
		}
		verdict, ok := judge(histories[lock], filepath.Join(os.Args[1], lock+".html"))
		fmt.Printf("%s: %d writers, %d readers, %d downgrades: %s\n",
			lock, counts["write"], counts["read"], counts["downgrade"], verdict)
		if !ok {
			code = 1
		}
	}
	os.Exit(code)
}
