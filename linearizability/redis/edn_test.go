package redis

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/linearizability/checker"
)

func TestWriteEDN(t *testing.T) {
	history := []Operation{
		{Client: 0, Args: []string{"RPUSH", "x", "1", "2"}, Call: 1, Return: 5, Reply: integerReply(2)},
		{Client: 0, Args: []string{"SET", "y", "two \"words\"\n"}, Call: 2, Return: 9, Outcome: checker.Unknown},
		{Client: 1, Args: strings.Fields("WATCH x ; LRANGE x 0 -1 ; MULTI ; RPUSH x 3 ; GET y ; EXEC"), Call: 5, Return: 6, Reply: Reply{Kind: Array, Items: []Reply{
			{Kind: Array, Items: []Reply{bulkReply("1"), bulkReply("2")}},
			{Kind: Array, Items: []Reply{integerReply(3), {}}},
		}}},
		{Client: 1, Args: strings.Fields("MULTI ; RPUSH x 4 ; DISCARD"), Call: 7, Return: 8, Reply: okReply},
		{Client: 0, Args: []string{"INCRBY", "n", "5"}, Call: 7, Return: 8, Reply: integerReply(5)},
		{Client: 0, Args: []string{"GET", "y"}, Call: 9, Return: 10, Outcome: checker.Failed},
	}
	want := `{:index 0, :time 1, :process 0, :type :invoke, :f :txn, :value [[:append "x" 1] [:append "x" 2]]}
{:index 1, :time 2, :process 1, :type :invoke, :f :txn, :value [[:w "y" "two \"words\"\u000a"]]}
{:index 2, :time 5, :process 2, :type :invoke, :f :txn, :value [[:r "x" nil] [:append "x" 3] [:r "y" nil]]}
{:index 3, :time 5, :process 0, :type :ok, :f :txn, :value [[:append "x" 1] [:append "x" 2]]}
{:index 4, :time 6, :process 2, :type :ok, :f :txn, :value [[:r "x" [1 2]] [:append "x" 3] [:r "y" nil]]}
{:index 5, :time 7, :process 2, :type :invoke, :f :txn, :value [[:append "x" 4]]}
{:index 6, :time 7, :process 0, :type :invoke, :f :incrby, :value ["n" 5]}
{:index 7, :time 8, :process 2, :type :fail, :f :txn, :value [[:append "x" 4]]}
{:index 8, :time 8, :process 0, :type :ok, :f :incrby, :value ["n" 5 5]}
{:index 9, :time 9, :process 0, :type :invoke, :f :txn, :value [[:r "y" nil]]}
{:index 10, :time 10, :process 0, :type :fail, :f :txn, :value [[:r "y" nil]]}
{:index 11, :time 10, :process 1, :type :info, :f :txn, :value [[:w "y" "two \"words\"\u000a"]]}
`
	var got strings.Builder
	if err := WriteEDN(&got, history); err != nil || got.String() != want {
		t.Errorf("%v\n%s", err, &got)
	}
}
