package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// counterService is what protoc would generate for
//
//	service Counter { rpc Increment(google.protobuf.StringValue) returns (google.protobuf.Int64Value); }
var counterService = grpc.ServiceDesc{
	ServiceName: "Counter",
	HandlerType: (*any)(nil),
	Methods: []grpc.MethodDesc{{
		MethodName: "Increment",
		Handler: func(server any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			var request wrapperspb.StringValue
			if err := decode(&request); err != nil {
				return nil, err
			}
			return wrapperspb.Int64(int64(server.(*counter).increment(request.Value))), nil
		},
	}},
}

// A counter is the list of the requests that have incremented it.
type counter struct {
	// deduplicates is false for the planted bug: a request that gRPC retries then counts twice.
	deduplicates bool

	mutex    sync.Mutex
	requests []string
}

func openCounter(deduplicates bool) *counter {
	syncPath(".") // the last process may have died between a rename and its sync
	text, err := os.ReadFile("requests")
	if !errors.Is(err, os.ErrNotExist) {
		check(err)
	}
	return &counter{deduplicates: deduplicates, requests: strings.Fields(string(text))}
}

// increment returns the new value. The ID of a request is one word.
func (c *counter) increment(id string) int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if i := slices.Index(c.requests, id); i >= 0 && c.deduplicates {
		return i + 1
	}
	c.requests = append(c.requests, id)
	check(os.WriteFile("new", []byte(strings.Join(c.requests, "\n")), 0o600))
	syncPath("new")
	check(os.Rename("new", "requests"))
	syncPath(".")
	return len(c.requests)
}

func syncPath(path string) {
	f, err := os.Open(path)
	check(err)
	defer f.Close()
	check(f.Sync())
}
