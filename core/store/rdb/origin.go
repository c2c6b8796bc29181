package rdb

import (
	"encoding/hex"
	"fmt"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Origin says where in an Ember cluster the keys of a file are from. It is stored in auxiliary
// fields, which other servers and earlier releases ignore:
//
//	ember-cluster, ember-shard, ember-node   the IDs, in hex
//	ember-position                           EPOCH/NUMBER
//	ember-staged                             the mutations of Staged, in hex; omitted if there are none
//	ember-labels                             the Value of a SetLabels mutation, in hex
type Origin struct {
	Cluster     [16]byte
	Shard, Node [20]byte
	// Epoch and Number are the position of the keys in the shard's history. Epoch is 0 if they have
	// none, as in a shard that never had a replica.
	Epoch, Number uint64
	// Labels is the SetLabels mutation that says which copy of each slot the file holds.
	Labels keyspace.Mutation
	// Staged are Stage mutations, which rebuild the staged values that belong with the keys.
	Staged []keyspace.Mutation
}

// The names of the auxiliary fields. auxLabels comes last, and completes an Origin.
const (
	auxCluster  = "ember-cluster"
	auxShard    = "ember-shard"
	auxNode     = "ember-node"
	auxPosition = "ember-position"
	auxStaged   = "ember-staged"
	auxLabels   = "ember-labels"
)

// maxNumber bounds the Number of an Origin, because a shard continues to count from it.
const maxNumber = 1 << 62

func (s *Snapshot) addOrigin(o *Origin) {
	s.addAux(auxCluster, hex.EncodeToString(o.Cluster[:]))
	s.addAux(auxShard, hex.EncodeToString(o.Shard[:]))
	s.addAux(auxNode, hex.EncodeToString(o.Node[:]))
	s.addAux(auxPosition, fmt.Sprintf("%d/%d", o.Epoch, o.Number))
	var staged []byte
	for i := range o.Staged {
		staged = o.Staged[i].Append(staged)
	}
	if len(staged) > 0 {
		s.addAux(auxStaged, hex.EncodeToString(staged))
	}
	s.addAux(auxLabels, hex.EncodeToString(o.Labels.Value))
}

// readOrigin reads an auxiliary field, if it is a part of an Origin.
func (f *FileReader) readOrigin(name string, value []byte) {
	o, valid := &f.origin, true
	switch name {
	case auxCluster:
		valid = decodeID(o.Cluster[:], value)
	case auxShard:
		valid = decodeID(o.Shard[:], value)
	case auxNode:
		valid = decodeID(o.Node[:], value)
	case auxPosition:
		_, err := fmt.Sscanf(string(value), "%d/%d", &o.Epoch, &o.Number)
		valid = err == nil && o.Number <= maxNumber
	case auxStaged:
		o.Staged, valid = decodeStaged(value)
	case auxLabels:
		o.Labels, valid = decodeLabels(value)
	}
	switch {
	case !valid:
		f.reject("the auxiliary field %s is invalid: the file is damaged", name)
	case name == auxLabels && f.OnOrigin != nil:
		f.OnOrigin(*o)
	}
}

func decodeID(id, text []byte) bool {
	if len(text) != hex.EncodedLen(len(id)) {
		return false
	}
	_, err := hex.Decode(id, text)
	return err == nil
}

func decodeLabels(text []byte) (labels keyspace.Mutation, valid bool) {
	value, err := hex.AppendDecode(nil, text)
	if err != nil {
		return labels, false
	}
	labels = keyspace.Mutation{Kind: keyspace.SetLabels, Value: value}
	_, _, err = keyspace.DecodeMutation(labels.Append(nil))
	return labels, err == nil
}

func decodeStaged(text []byte) (staged []keyspace.Mutation, valid bool) {
	rest, err := hex.AppendDecode(nil, text)
	if err != nil {
		return nil, false
	}
	for len(rest) > 0 {
		mutation, size, err := keyspace.DecodeMutation(rest)
		if err != nil || mutation.Kind != keyspace.Stage {
			return nil, false
		}
		staged = append(staged, mutation)
		rest = rest[size:]
	}
	return staged, true
}
