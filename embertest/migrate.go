package embertest

import (
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/internal/respclient"
)

// Migrate moves a key's slot to another shard, with all its keys, as redis-cli does. Clients that
// still use the old owner get MOVED.
func (c *Cluster) Migrate(key string) {
	c.t.Helper()
	c.StartMigration(key)()
}

// StartMigration is like [Cluster.Migrate] but stops half-way: the slot's keys are at the new
// shard, and the old one still owns the slot. Clients get ASK until finish is called, and MOVED
// afterwards.
func (c *Cluster) StartMigration(key string) (finish func()) {
	c.t.Helper()
	m := &migration{cluster: c, key: key, slot: slotOf(key)}
	c.must("Migrate", await(m.chooseTarget))
	c.nodes.note(fmt.Sprintf("migration of slot %v begins", m.slot))
	c.must("Migrate", await(func() error { return m.run(false) }))
	c.settle()
	return func() {
		c.t.Helper()
		c.must("Migrate", await(func() error { return m.run(true) }))
		c.nodes.note(fmt.Sprintf("migration of slot %v is complete", m.slot))
		c.settle()
	}
}

// migration moves one slot key by key. Each step can be repeated, so it survives failovers.
type migration struct {
	cluster *Cluster
	key     string
	slot    slots.Slot
	// targetSlot is a slot of the target shard. Unlike a node's ID, it still identifies the shard
	// after a failover.
	targetSlot slots.Slot
}

// chooseTarget picks the first other primary that answers.
func (m *migration) chooseTarget() error {
	nodes := m.cluster.survey()
	source, err := nodes.owner(m.slot)
	if err != nil {
		return err
	}
	if source.slots == slots.All() {
		return permanent{errors.New("the cluster has only one shard")}
	}
	for _, node := range nodes {
		if ranges := node.slots.Ranges(); len(ranges) > 0 && !node.slots.Contains(m.slot) {
			m.targetSlot = ranges[0].First
			return nil
		}
	}
	return errors.New("no other shard has a primary")
}

// run opens the slot and moves its keys. With commit, it then assigns the slot to the target.
func (m *migration) run(commit bool) error {
	nodes, admin, slot := m.cluster.survey(), &m.cluster.admin, m.slot.String()
	source, err := nodes.owner(m.slot)
	if err != nil {
		return err
	}
	target, err := nodes.owner(m.targetSlot)
	if err != nil || target == source {
		return err
	}
	if _, err := admin.do(target.addr, "CLUSTER", "SETSLOT", slot, "IMPORTING", source.id); err != nil {
		return err
	}
	if _, err := admin.do(source.addr, "CLUSTER", "SETSLOT", slot, "MIGRATING", target.id); err != nil {
		return err
	}
	if err := m.moveKeys(source.addr, target.addr); err != nil || !commit {
		return err
	}
	// Ember commits the new owner for the whole cluster, so the source needs no such command.
	if _, err := admin.do(target.addr, "CLUSTER", "SETSLOT", slot, "NODE", target.id); err != nil {
		return err
	}
	// The source replies ASK until it has heard from the target. Only a fault can delay that long.
	_ = poll(settleTimeout, func() error {
		_, err := admin.do(source.addr, "EXISTS", m.key)
		if reply, _ := errors.AsType[respclient.ErrorReply](err); !strings.HasPrefix(string(reply), "MOVED ") {
			return errors.New("the source does not reply MOVED")
		}
		return nil
	})
	return nil
}

func (m *migration) moveKeys(source, target string) error {
	admin := &m.cluster.admin
	host, port, err := net.SplitHostPort(target)
	if err != nil {
		return err
	}
	for {
		keys, err := admin.do(source, "CLUSTER", "GETKEYSINSLOT", m.slot.String(), "1000")
		if err != nil || len(keys.Array) == 0 {
			return err
		}
		command := []string{"MIGRATE", host, port, "", "0", "5000"}
		if admin.password != "" {
			command = append(command, "AUTH", admin.password)
		}
		command = append(command, "KEYS")
		for _, key := range keys.Array {
			command = append(command, string(key.Str))
		}
		if _, err := admin.do(source, command...); err != nil {
			return err
		}
	}
}
