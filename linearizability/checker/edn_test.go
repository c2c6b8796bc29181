package checker

import (
	"strings"
	"testing"
)

func TestModelWriteEDN(t *testing.T) {
	name := func(r request, output *string) Named {
		switch {
		case r.value != "":
			return Named{"write", r.value}
		case output == nil:
			return Named{"read", nil}
		}
		return Named{"read", *output}
	}
	history := []Invocation[request, string]{invocation(0, 0, request{value: "a"}, "done"), invocation(0, 1, request{}, "a")}
	want := `{:index 0, :time 0, :process 0, :type :invoke, :f :write, :value "a"}
{:index 1, :time 1000000000, :process 1, :type :invoke, :f :read, :value nil}
{:index 2, :time 1000000000, :process 0, :type :ok, :f :write, :value "a"}
{:index 3, :time 2000000000, :process 1, :type :ok, :f :read, :value "a"}
`
	var got strings.Builder
	if err := registers.WriteEDN(&got, history, name); err != nil || got.String() != want {
		t.Errorf("%v\n%s", err, &got)
	}
	if err := registers.WriteEDN(&got, history, func(request, *string) Named { return Named{"read", 1.5} }); err == nil {
		t.Error("WriteEDN accepted a float")
	}
}
