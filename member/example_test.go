package member_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/sim"
)

// start starts a member with a temporary directory, and returns a function that cleans up.
func start(name string, seeds ...string) (*member.Member, func()) {
	dir, err := os.MkdirTemp("", "member")
	if err != nil {
		panic(err)
	}
	m, err := member.Start(context.Background(), member.Options{Address: "127.0.0.1:0", Dir: dir, Seeds: seeds, Metadata: name})
	if err != nil {
		panic(err)
	}
	return m, func() { _, _ = m.Close(), os.RemoveAll(dir) }
}

// pair starts two members, of which a owns all slots.
func pair() (a, b *member.Member, stop func()) {
	a, stopA := start("a")
	b, stopB := start("b", a.View().Members[0].Address.String())
	return a, b, func() { stopB(); stopA() }
}

var all = member.Range{First: 0, Last: member.Slots - 1}

func ExampleStart() {
	dir, _ := os.MkdirTemp("", "member")
	defer os.RemoveAll(dir)
	m, err := member.Start(context.Background(), member.Options{Address: "127.0.0.1:0", Dir: dir, Metadata: "http://a:8080"})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer m.Close()

	view := m.View()
	owner := view.Owner("mykey")
	fmt.Println(owner.Slot, owner.Metadata, owner.ID == view.Self, view.SlotsOf(view.Self))
	// Output: 14687 http://a:8080 true [{0 16383}]
}

func ExampleMember_Claim() {
	_, b, stop := pair()
	defer stop()

	before := b.View().Owner("mykey")
	err := b.Claim(context.Background(), member.Range{First: 8192, Last: 16383})
	after := b.View().Owner("mykey")
	fmt.Println(err, before.Metadata, after.Metadata, after.Epoch > before.Epoch)
	// Output: <nil> a b true
}

func ExampleMember_HandOver() {
	a, b, stop := pair()
	defer stop()

	fmt.Println(a.HandOver(context.Background(), b.View().Self, all), a.View().Owner("mykey").Metadata)
	fmt.Println(a.HandOver(context.Background(), b.View().Self, all))
	// Output:
	// <nil> b
	// member: a slot has another owner by now
}

func ExampleMember_Watch() {
	a, b, stop := pair()
	defer stop()

	_ = a.SetMetadata("draining")
	for view := range b.Watch(context.Background()) {
		if slices.ContainsFunc(view.Members, func(m member.Info) bool { return m.Metadata == "draining" }) {
			fmt.Println("a is draining")
			break
		}
	}
	// Output: a is draining
}

func ExampleMember_Leave() {
	a, b, stop := pair()
	defer stop()

	fmt.Println(a.Leave(context.Background()))
	<-a.Done()
	for view := range b.Watch(context.Background()) {
		if len(view.Members) == 1 {
			fmt.Println(view.SlotsOf(view.Self))
			break
		}
	}
	// Output:
	// <nil>
	// [{0 16383}]
}

func ExampleMember_Remove() {
	a, b, stop := pair()
	defer stop()

	fmt.Println(a.Remove(context.Background(), b.View().Self), len(a.View().Members))
	// Output: <nil> 1
}

func ExampleBoot() {
	world := sim.New(sim.Config{Seed: 1})
	members := map[string]*member.Process{}
	for _, name := range []string{"a", "b", "c"} { // at 10.0.0.1 to 10.0.0.3
		world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			p, err := member.Boot(h, member.Options{Address: ":7946", Seeds: []string{"10.0.0.1:7946"}, Metadata: name})
			if err != nil {
				panic(err) // this world has no disk faults
			}
			members[name] = p
			return p
		}), sim.HostOptions{})
	}
	world.Run(10 * time.Second)
	_ = world.Apply(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{"a"}})

	members["b"].Claim([]member.Range{all}, func(err error) { fmt.Println(err) })
	world.Run(20 * time.Second)
	fmt.Println(members["c"].View().Owner("mykey").Metadata)
	// Output:
	// <nil>
	// b
}
