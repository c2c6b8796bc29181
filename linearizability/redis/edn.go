package redis

import (
	"io"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// WriteEDN writes history in the format of [checker.WriteEDN]. GET, plain SET, RPUSH, LRANGE of a
// whole list, and transactions of these commands become transactions in the form that Elle
// (github.com/jepsen-io/elle) reads:
//
//	{:index 0, :time 1000, :process 0, :type :invoke, :f :txn, :value [[:append "x" 1] [:r "y" nil]]}
//	{:index 1, :time 5000, :process 0, :type :ok, :f :txn, :value [[:append "x" 1] [:r "y" [3 4]]]}
//
// Any other command is written under its own name, with its arguments followed by its reply. Elle
// does not understand those.
func WriteEDN(out io.Writer, history []Operation) error {
	operations := make([]checker.Operation, len(history))
	for i := range history {
		operations[i] = history[i].checkerOperation()
	}
	return checker.WriteEDN(out, operations, func(number int) (called, returned checker.Named, end checker.Outcome) {
		return nameOperation(&history[number])
	})
}

// nameOperation returns the EDN form of an operation's call and return, and its outcome.
func nameOperation(o *Operation) (called, returned checker.Named, end checker.Outcome) {
	commands, replies := [][]string{o.Args}, []Reply{o.Reply}
	end = o.Outcome
	if IsTransaction(o.Args) {
		split, err := SplitTransaction(o.Args)
		if err != nil {
			return otherName(o, nil), otherName(o, &o.Reply), end
		}
		commands, replies = split.Commands, o.Reply.Items
		if split.Read != nil && len(replies) == 2 {
			replies = append([]Reply{replies[0]}, replies[1].Items...)
		}
		if split.Read != nil {
			commands = append([][]string{split.Read}, commands...)
		}
	}
	if o.Outcome == checker.OK && (len(replies) != len(commands) || len(commands) == 1 && replies[0].Kind == Error) {
		end = checker.Failed // It was rejected or discarded, or a watched key had changed.
	}
	calls, returns := []any{}, []any{}
	for i, args := range commands {
		ops, ok := elleOps(args, nil)
		if !ok {
			return otherName(o, nil), otherName(o, &o.Reply), end
		}
		calls = append(calls, ops...)
		if end == checker.OK {
			ops, _ = elleOps(args, &replies[i])
		}
		returns = append(returns, ops...)
	}
	return checker.Named{F: "txn", Value: calls}, checker.Named{F: "txn", Value: returns}, end
}

// elleOps converts a command to Elle's micro-operations: read, write or append. It returns false if
// Elle has no equivalent. The reply is nil if it is unknown.
func elleOps(args []string, reply *Reply) ([]any, bool) {
	switch name := strings.ToUpper(args[0]); {
	case name == "GET" && len(args) == 2, name == "LRANGE" && len(args) == 4 && args[2] == "0" && args[3] == "-1":
		return []any{[]any{checker.Keyword("r"), args[1], ednReply(reply)}}, true
	case name == "SET" && len(args) == 3:
		return []any{[]any{checker.Keyword("w"), args[1], ednText(args[2])}}, true
	case name == "RPUSH" && len(args) > 2:
		var ops []any
		for _, element := range args[2:] {
			ops = append(ops, []any{checker.Keyword("append"), args[1], ednText(element)})
		}
		return ops, true
	}
	return nil, false
}

// otherName returns the EDN form of a command that Elle does not understand.
func otherName(o *Operation, reply *Reply) checker.Named {
	var value []any
	for _, arg := range o.Args[1:] {
		value = append(value, ednText(arg))
	}
	if reply != nil && o.Outcome == checker.OK {
		value = append(value, ednReply(reply))
	}
	return checker.Named{F: checker.Keyword(strings.ToLower(o.Args[0])), Value: value}
}

func ednReply(r *Reply) any {
	switch {
	case r == nil || r.Kind == Nil:
		return nil
	case r.Kind == Integer:
		return r.Int
	case r.Kind == Array:
		items := []any{}
		for i := range r.Items {
			items = append(items, ednReply(&r.Items[i]))
		}
		return items
	}
	return ednText(r.Text)
}

// ednText returns text as a number if it is a canonical integer, and as a string otherwise.
func ednText(text string) any {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(n, 10) == text {
		return n
	}
	return text
}
