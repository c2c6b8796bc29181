package keyspace

import "fmt"

// checkStream verifies a stream and returns the size in bytes of its nodes and external strings.
func (s *Space) checkStream(v Value, seen *inventory) (bytes int64, err error) {
	stream := v.Stream()
	entries := stream.entries()
	if bytes, err = entries.check(seen, stream.meta.count); err != nil {
		return 0, fmt.Errorf("entries: %w", err)
	}
	if last := stream.TopID(); last.Compare(stream.LastID) > 0 {
		return 0, fmt.Errorf("entry %v is after the last ID %v", last, stream.LastID)
	}
	names := s.store.dictionary(stream.names, false)
	own, err := names.check(seen, int64(names.count()))
	if err != nil {
		return 0, fmt.Errorf("field names: %w", err)
	}
	bytes += own
	groups := stream.groups()
	own, err = groups.check(seen, int64(groups.count()))
	if err != nil {
		return 0, fmt.Errorf("groups: %w", err)
	}
	bytes += own
	for g := range stream.Groups(nil) {
		own, err := g.check(seen)
		if err == nil && own != g.bytes {
			err = fmt.Errorf("%d bytes, counted as %d", own, g.bytes)
		}
		if err != nil {
			return 0, fmt.Errorf("group %q: %w", g.Name, err)
		}
		bytes += own
	}
	return bytes, nil
}

// check verifies the tree of a dictionary, and returns its size in bytes.
func (d *dictionary) check(seen *inventory, count int64) (bytes int64, err error) {
	if d.root == 0 {
		if count != 0 {
			return 0, fmt.Errorf("%d rows and no tree", count)
		}
		return 0, nil
	}
	c := treeCheck{tree: d.tree, seen: seen}
	err = c.check(count)
	return c.bytes, err
}

// check verifies a group's trees, and that each pending entry belongs to exactly the consumer that
// it names.
func (g *StreamGroup) check(seen *inventory) (bytes int64, err error) {
	pending, consumers := g.pending(), g.consumers()
	if bytes, err = pending.check(seen, int64(pending.count())); err != nil {
		return 0, fmt.Errorf("pending: %w", err)
	}
	own, err := consumers.check(seen, int64(consumers.count()))
	if err != nil {
		return 0, fmt.Errorf("consumers: %w", err)
	}
	bytes += own
	left := pending.count()
	for c := range g.Consumers(nil) {
		ids := g.store.dictionary(c.pending, false)
		if own, err = ids.check(seen, int64(ids.count())); err != nil {
			return 0, fmt.Errorf("consumer %q: %w", c.Name, err)
		}
		bytes, left = bytes+own, left-ids.count()
		for e := range c.Pending(StreamID{}) {
			if string(e.Consumer) != string(c.Name) {
				return 0, fmt.Errorf("%v is pending for %q, and for %q in its group", e.ID, c.Name, e.Consumer)
			}
		}
	}
	if left != 0 {
		return 0, fmt.Errorf("%d more pending entries than those of all consumers", left)
	}
	return bytes, nil
}
