// Checks with Porcupine that the history on standard input is linearizable. The history is a JSON
// array of operations on independent registers; see apps/e2e/src/testing/chaos/porcupine.ts.
// The exit code is 0 if it is linearizable, 1 if it is not, and 2 if the check did not finish.
package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeout = time.Minute

type operation struct {
	Key      string `json:"key"`
	Type     string `json:"type"`
	Path     string `json:"path"`
	Value    string `json:"value"`
	Expected string `json:"expected"`
	Outcome  string `json:"outcome"`
	Start    int64  `json:"startUs"`
	End      int64  `json:"endUs"`
}

// The state is the register's value, which is empty before the first write. An operation with an
// unknown outcome never returns, so it can be ordered last, where it has no effect.
var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		switch {
		case op.Type == "get":
			return op.Value == state, state
		case op.Type == "put" || op.Expected == state:
			return op.Outcome != "rejected", op.Value
		default:
			return op.Outcome != "ok", state
		}
	},
}

func main() {
	var operations []operation
	if err := json.NewDecoder(os.Stdin).Decode(&operations); err != nil {
		fmt.Println("invalid history:", err)
		os.Exit(2)
	}
	histories := map[string][]porcupine.Operation{}
	for _, op := range operations {
		end := op.End
		if op.Outcome == "unknown" {
			end = math.MaxInt64
		}
		histories[op.Key] = append(histories[op.Key], porcupine.Operation{Input: op, Call: op.Start, Return: end})
	}
	for key, history := range histories {
		switch porcupine.CheckOperationsTimeout(register, history, timeout) {
		case porcupine.Illegal:
			fmt.Println("the history of", key, "is not linearizable:")
			for _, op := range history {
				fmt.Printf("%+v\n", op.Input)
			}
			os.Exit(1)
		case porcupine.Unknown:
			fmt.Println("the check of", key, "took longer than", timeout)
			os.Exit(2)
		}
	}
}
